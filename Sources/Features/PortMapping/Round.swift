import Wire

/// One conversation with the router about one address: it removes what is no longer wanted, and asks for the rest.
///
/// A renewal is the same as a first request, and nothing is remembered about the router. So it does not matter whether
/// the router or lbd has restarted, or which node asked before.
struct Round: Equatable, Sendable {
    /// Far more often than the lifetime demands: many routers lose forwards or shorten lifetimes without notice.
    static let renewalPeriod = Duration.seconds(60)

    struct Result: Sendable {
        var wanted: [Entry] = []
        var removed: [Forward] = []
        var unremoved: [Entry] = []
        /// The forwards for which a request was sent.
        var requested: Set<Forward> = []
        var renewAfter = renewalPeriod

        /// Whether the router has done all that was asked.
        var isComplete: Bool { unremoved.isEmpty && wanted.allSatisfy { $0.externalAddress != nil } }
    }

    var node: String
    var address: IPAddress
    /// Otherwise no node answers ARP or NDP for the address.
    var isAnnounced = true
    var wanted: [Forward]
    var previous: [Entry]
    /// The only requests that may be sent.
    var recorded: [Forward: Entry.Scope] = [:]

    /// Takes as long as `link` waits for replies.
    func run(over link: any Link) -> Result {
        var router = Router(link: link, for: self)
        var result = Result()
        let existing = previous.filter(\.mayExist)
        for var entry in existing where !wanted.contains(entry.forward) {
            if router.remove(entry, among: existing) {
                result.removed.append(entry.forward)
            } else {
                (entry.node, entry.isClosing) = (node, true)
                result.unremoved.append(entry)
            }
        }
        let entries = wanted.map { forward in previous.first { $0.forward == forward } ?? .blank(forward, node: node) }
        // Renewals first: a request that stalls the router must not let the others expire.
        for var entry in entries.filter({ $0.method != nil }) + entries.filter({ $0.method == nil }) {
            (entry.node, entry.isClosing) = (node, nil)
            do throws(Refusal) {
                let (method, grant) = try router.add(entry)
                entry.recordGrant(grant, by: method)
                if let lifetime = grant.lifetime { result.renewAfter = min(result.renewAfter, lifetime / 2) }
            } catch {
                entry.recordRefusal(error)
            }
            result.wanted.append(entry)
        }
        result.requested = router.requested
        return result
    }
}

extension Entry {
    fileprivate mutating func recordGrant(_ grant: Grant, by method: Method) {
        let external = grant.external.address
        (self.method, externalAddress, isPermanent) = (method, external, grant.lifetime == nil)
        problem = external.isPrivate ? Refusal.notPublic(external).text(for: forward) : nil
        let seconds = grant.lifetime?.components.seconds ?? 0
        if seconds > lifetimeSeconds ?? Forward.lifetimeSeconds { lifetimeSeconds = UInt32(clamping: seconds) }
    }

    fileprivate mutating func recordRefusal(_ refusal: Refusal) {
        guard case .unrecorded(let method, let isPermanent) = refusal else {
            (externalAddress, problem) = (nil, refusal.text(for: forward))
            return
        }
        asked = Method.allCases.filter { $0 == method || scope.methods.contains($0) }
        self.isPermanent = self.isPermanent || isPermanent
    }
}
