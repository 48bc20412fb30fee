import KubeWatch
import NetLink
import Wire

/// The connections that an owner hands over.
struct Listing: Hashable, Sendable {
    /// Where a client is, judging by the route to it.
    enum Origin {
        /// Behind an interface that lbd uses.
        case outside
        /// A pod or a program of this node, whose connections do not depend on who announces the address.
        case local
        /// Its packets may or may not follow the announcement.
        case unknown

        /// `kind` is that of the hop's interface.
        init(_ hop: NextHop, kind: String?, uplinks: Set<UInt32>) {
            // The loopback interface always has the index 1.
            let isLocal = hop.interfaceIndex == 1 || hop.gateway == nil && (kind == "veth" || kind == "bridge")
            self = uplinks.contains(hop.interfaceIndex) ? .outside : isLocal ? .local : .unknown
        }
    }

    /// The most connections in one handover.
    static let limit = 4_096

    var connections: [TrackedConnection] = []
    /// Whether open connections are missing: they are too many, not TCP or UDP, or of an unknown `Origin`.
    var isCut = false
    /// The endpoints of open TCP connections that no EndpointSlice lists.
    var unlisted: Set<SocketAddress> = []

    /// Whether `flow` leads from one of these `addresses` to a pod, and may carry further packets.
    static func isWanted(_ flow: Flow, to addresses: ClosedRange<IPAddress>) -> Bool {
        addresses.contains(flow.destination.address) && flow.server != flow.destination && flow.isAnswered
            && !flow.hasZone && (flow.transport != TrackedConnection.tcp || flow.isLiveTCP)
    }
}

extension Listing {
    /// As many of these `connections` as can be handed over, the open ones first. `route` is nil for an address
    /// without one.
    init(
        _ all: [TrackedConnection], slices: EndpointSlices = EndpointSlices([]),
        route: (IPAddress) -> Origin? = { _ in .outside }
    ) {
        // A node that has just got its link back may lack the routes of the clients' network, often those of IPv6.
        func origin(_ connection: TrackedConnection) -> Origin {
            let found = route(connection.client.address) ?? .outside
            return found == .unknown && route(connection.destination.address) ?? .unknown == .unknown ? .outside : found
        }
        let connections = all.filter { origin($0) == .outside }
        let movable = connections.filter {
            $0.transport == TrackedConnection.tcp || $0.transport == TrackedConnection.udp
        }
        let open = movable.filter(\.isOpen)
        self.connections = Array((open + movable.filter { !$0.isOpen && !$0.isFinishedQuery }).prefix(Self.limit))
        isCut =
            open.count > Self.limit || movable.count < connections.count
            || all.contains { $0.isOpen && origin($0) == .unknown }
        guard !open.isEmpty else { return }
        let listed = Set(
            slices.byService.values.joined().flatMap(\.endpoints).compactMap { IPAddress($0.address ?? "") })
        unlisted = Set(open.filter { $0.transport == TrackedConnection.tcp }.map(\.server))
            .filter { !listed.contains($0.address) }
    }
}

extension Flow {
    /// Whether it is a TCP connection in a state from TCP_CONNTRACK_SYN_RECV to TCP_CONNTRACK_LAST_ACK.
    var isLiveTCP: Bool { transport == TrackedConnection.tcp && isAnswered && (2...6).contains(connection.state) }
}

extension TrackedConnection {
    /// Whether a client would notice its loss. A DNS query or a connection that is being closed does not count.
    var isOpen: Bool { transport == Self.tcp ? state <= Self.established : isAssured }

    /// What stays the same while a connection lives.
    var identity: TrackedConnection {
        var same = self
        (same.state, same.isAssured, same.timeoutSeconds) = (0, false, 0)
        return same
    }
}
