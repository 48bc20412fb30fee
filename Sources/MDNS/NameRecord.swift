import Wire

/// What a name in `.local` stands for (RFC 6762).
struct NameRecord: Hashable, Sendable {
    /// At most one address of each family.
    var addresses: [IPAddress]
    /// The interface on which hosts ask for it.
    var interfaceIndex: UInt32
}

/// What the host's mDNS responder reports.
enum ResponderReport: Hashable, Sendable {
    /// It takes names from now on, and has none of lbd's yet.
    case available
    /// It takes none, for this reason.
    case unavailable(String)
    /// It answers for this name.
    case published(String)
    /// Another host has this name. It is tried again now and then.
    case taken(String)
}
