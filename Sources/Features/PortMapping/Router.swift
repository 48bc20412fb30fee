import Wire

/// The router during one `Round`: which protocols it speaks, and the choice between them.
struct Router {
    private let link: any Link
    private let round: Round
    /// A protocol that has failed to reply is not tried again, which bounds the time of a round.
    private var clients: [Entry.Method: Result<any Client, Refusal>] = [:]
    private var added: [(forward: Forward, method: Entry.Method)] = []
    /// The forwards for which a request was sent.
    private(set) var requested: Set<Forward> = []

    init(link: any Link, for round: Round) {
        (self.link, self.round) = (link, round)
    }

    /// Tries each protocol in turn: one that is switched off may refuse everything, and UPnP gives the best reasons.
    mutating func add(_ entry: Entry) throws(Refusal) -> (Entry.Method, Grant) {
        var refusal = Refusal.silent
        let rank = { (method: Entry.Method) in method == entry.method ? 0 : entry.scope.methods.contains(method) ? 1 : 2
        }
        for method in Entry.Method.allCases.sorted(by: { rank($0) < rank($1) }) {
            // NAT-PMP has no IPv6, and adds nothing to PCP.
            if method == .natPMP, link.source.family == .ipv6 || refusal != .silent { continue }
            do throws(Refusal) {
                return (method, try add(entry.forward, by: method))
            } catch {
                switch error {
                case .notPublic, .unrecorded: throw error
                case .silent: clients[method] = .failure(error)
                default: refusal = error
                }
            }
        }
        throw refusal
    }

    /// Removes the forward by each protocol that may have made it. Returns whether the router has confirmed that.
    mutating func remove(_ entry: Entry, among existing: [Entry]) -> Bool {
        // PCP and NAT-PMP may remove any forward with this target. The round adds the wanted ones again.
        let alike = existing.count { $0.forward.hasTarget(of: entry.forward) }
        return entry.scope.methods.count { !remove(entry, by: $0, times: $0 == .upnp ? 1 : alike) } == 0
    }

    private mutating func remove(_ entry: Entry, by method: Entry.Method, times: Int) -> Bool {
        do throws(Refusal) {
            for _ in 0..<times { try client(method).remove(entry.forward) }
            return true
        } catch {
            if error == .silent { clients[method] = .failure(error) }
            // A protocol that refuses all requests has made no forward.
            return error == .forbidden && method != entry.method && !entry.isUnanswered
        }
    }

    private mutating func add(_ forward: Forward, by method: Entry.Method) throws(Refusal) -> Grant {
        let client = try client(method)
        guard round.recorded[forward]?.methods.contains(method) == true else {
            throw .unrecorded(method, isPermanent: false)
        }
        requested.insert(forward)
        let grant = try client.add(forward)
        if grant.external.port == forward.externalPort {
            added.append((forward, method))
            return grant
        }
        // A router that allows one forward for each target names the existing one. Any other port must not stay open.
        let alike = round.wanted.filter(forward.hasTarget)
        if !alike.contains(where: { $0.externalPort == grant.external.port }) {
            for each in alike { try client.remove(each) }
            for each in added where each.method == method && alike.contains(each.forward) {
                _ = try client.add(each.forward)
            }
        }
        throw .unavailable
    }

    private mutating func client(_ method: Entry.Method) throws(Refusal) -> any Client {
        let result = clients[method] ?? Result { () throws(Refusal) in try makeClient(method) }
        clients[method] = result
        return try result.get()
    }

    private func makeClient(_ method: Entry.Method) throws(Refusal) -> any Client {
        switch method {
        case .pcp: return try PCP(link)
        case .natPMP: return try NATPMP(link)
        case .upnp where link.source.family == .ipv6: return try IGDFirewall(link)
        case .upnp:
            var connection = try IGDConnection(link)
            connection.permanent = Set(round.recorded.filter(\.value.isPermanent).keys)
            connection.unconfirmed = Set(round.previous.filter { $0.method != .upnp }.map(\.forward))
            return connection
        }
    }
}
