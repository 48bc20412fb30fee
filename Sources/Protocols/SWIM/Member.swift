public import Wire

/// A member of the group, as this node sees it.
public struct Member: Hashable, Sendable {
    /// The state of a member. The raw value is the one on the wire.
    public enum Status: UInt8, Hashable, Sendable {
        /// It answers.
        case alive = 0
        /// It does not answer, and may still refute.
        case suspect = 1
        /// It neither answered nor refuted.
        case dead = 2
        /// It has said farewell.
        case left = 3
    }

    /// The first bytes of the metadata of members of ours. These know the keys of both lengths (see `Keys`).
    public static let mark = Array("lbd".utf8)

    /// Its name: the node's name in Kubernetes, as with MetalLB's speakers.
    public var name: String
    /// Where it listens, by UDP and by TCP.
    public var address: SocketAddress
    /// What it says about itself, at most 512 bytes.
    public var metadata: [UInt8] = []
    /// The versions that it speaks.
    public var versions = Versions.current
    /// Grows each time the member refutes or changes what it says.
    public var incarnation: UInt32 = 0
    /// Its state as this node sees it.
    public var status = Status.alive
}

extension Member {
    /// A live member that says nothing about itself.
    public init(name: String, listeningAt address: SocketAddress) {
        self.init(name: name, address: address)
    }
}
