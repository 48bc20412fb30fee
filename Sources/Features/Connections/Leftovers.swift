import NetLink
import Wire

/// Finds the conntrack entries of deleted pods, which last for a day and would hold an optional move back.
///
/// An endpoint that no EndpointSlice lists may also be a living pod that the Service no longer selects. So the owner
/// probes it when another node asks for the connections, and the next attempt leaves out those of a pod that is gone.
struct Leftovers {
    /// Long enough for one retransmission of the SYN.
    static let timeout = Duration.seconds(2)
    /// How long a result counts. An optional move is tried again sooner.
    private static let lifetime = Duration.seconds(15)
    /// The most probes at a time.
    private static let limit = 64

    /// The endpoints that have not accepted a connection, and until when that counts.
    private var gone: [SocketAddress: Instant] = [:]
    private var probed: Set<SocketAddress> = []

    /// The `listing` without the connections to pods that are gone. Has its unlisted endpoints probed.
    mutating func remove(from listing: Listing, at now: Instant, _ directives: inout [HandoverController.Directive])
        -> Listing
    {
        gone = gone.filter { now < $0.value }
        for endpoint in listing.unlisted.sorted() where probed.count < Self.limit && probed.insert(endpoint).inserted {
            directives.append(.connect(endpoint))
        }
        var rest = listing
        rest.connections.removeAll { listing.unlisted.contains($0.server) && gone[$0.server] != nil }
        return rest
    }

    /// Records how a probe has ended.
    mutating func recordProbeResult(_ outcome: ConnectOutcome, of endpoint: SocketAddress, at now: Instant) {
        probed.remove(endpoint)
        gone[endpoint] = outcome == .accepted ? nil : now.advanced(by: Self.lifetime)
    }
}
