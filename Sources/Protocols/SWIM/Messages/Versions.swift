/// The versions that a member speaks, of the protocol and of the data in it: 6 bytes, in this order. Old peers send an
/// empty field, which stands for all zero.
public struct Versions: Hashable, Sendable {
    /// PMin: the oldest version of the protocol.
    public var protocolMinimum: UInt8
    /// PMax: the newest.
    public var protocolMaximum: UInt8
    /// PCur: the one in use.
    public var protocolCurrent: UInt8
    /// DMin: the oldest version of what user messages and metadata hold.
    public var delegateMinimum: UInt8 = 0
    /// DMax: the newest.
    public var delegateMaximum: UInt8 = 0
    /// DCur: the one in use.
    public var delegateCurrent: UInt8 = 0

    /// The versions of memberlist's LAN profile, and ours: 1 to 5, of which 2 is used. We accept any version of the
    /// user messages, since their content is up to the application.
    public static let current = Versions(
        protocolMinimum: 1, protocolMaximum: 5, protocolCurrent: 2, delegateMaximum: .max)
}
