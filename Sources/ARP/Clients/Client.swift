public import Wire

/// A host that uses one of the cluster's addresses, and the MAC address that it has cached for it.
public struct Client: Hashable, Sendable {
    /// Which host uses which address.
    public struct ID: Hashable, Comparable, Sendable {
        /// The address that the host uses: a Service's, or one of the nodes' own.
        public var address: IPAddress
        /// The host's own address, of the same family.
        public var host: IPAddress

        /// The host at `host`, which uses `address`.
        public init(of address: IPAddress, host: IPAddress) {
            self.address = address
            self.host = host
        }

        /// Whether `left` comes before `right`.
        public static func < (left: ID, right: ID) -> Bool { (left.address, left.host) < (right.address, right.host) }
    }

    /// The address and the host.
    public var id: ID
    /// The host's MAC address.
    public var hardwareAddress: MACAddress
    /// When the host last sent a request for the address.
    public var heardAt: Instant
    /// The MAC address that the host was last given for the address; zero if unknown.
    public var belief: MACAddress
    /// When it was given that MAC address.
    public var toldAt: Instant

    /// A client with these properties.
    public init(_ id: ID, at hardwareAddress: MACAddress, heardAt: Instant, belief: MACAddress, toldAt: Instant) {
        self.id = id
        self.hardwareAddress = hardwareAddress
        self.heardAt = heardAt
        self.belief = belief
        self.toldAt = toldAt
    }

    /// A copy with `toldAt` backdated, so that any other entry for the host wins a merge. It marks a guess.
    public var datedBack: Client {
        Client(
            id, at: hardwareAddress, heardAt: heardAt, belief: belief,
            toldAt: toldAt.advanced(by: .zero - ClientTable.lifetime))
    }

    /// A report from the share node at `belief` that the host has no connection: see `ClientMessage`.
    func idleReport(at now: Instant) -> Client {
        let longAgo = now.advanced(by: .zero - ClientTable.lifetime * 4)
        return Client(id, at: hardwareAddress, heardAt: longAgo, belief: belief, toldAt: longAgo)
    }

    /// Whether this entry was made by `idleReport(at:)`.
    func isIdleReport(at now: Instant) -> Bool { heardAt.duration(to: now) > ClientTable.lifetime * 3 }

    /// Whether `left` sorts before `right`, with the most recently seen client first.
    static func isSeenMoreRecently(_ left: Client, _ right: Client) -> Bool {
        (right.heardAt, left.id) < (left.heardAt, right.id)
    }

    /// Whether a host can have these addresses.
    var hasValidAddresses: Bool {
        !hardwareAddress.isMulticast && hardwareAddress != .zero && !belief.isMulticast
            && id.host != id.address && id.host.rawValue != 0 && !id.host.isMulticast && !id.host.isLoopback
    }
}
