import Wire

@testable import Bypass

/// An ingress controller with sticky sessions: it asks for particular pods, and keeps its connections in a pool.
final class Proxy {
    final class Connection {
        let wanted: Replica
        /// Where the bypass has led it.
        let server: Replica
        var mark: Redirect
        /// When the server will reply to the request that is under way.
        var repliesAt: Instant?

        init(to wanted: Replica, server: Replica) {
            (self.wanted, self.server, mark) = (wanted, server, wanted === server ? [] : .redirected)
        }
    }

    let node: Int
    /// The time between two requests of a session.
    let period: Duration
    var dueAt = Instant.zero
    var requestCount = 0
    /// The one that was used last is at the end.
    var pool: [Connection] = []
    /// When a request was last sent to another pod than it asked for.
    var strayedAt: Instant?

    init(node: Int, period: Duration) { (self.node, self.period) = (node, period) }
}

/// The proxy's requests, and what the table `lbd-redirects` and the sweeps do to its connections.
extension World {
    /// How long the occasional slow request takes.
    private static let slowTime = Duration.seconds(3)

    mutating func runProxy() {
        guard let proxy, isOn(proxy.node) else { return }
        for connection in proxy.pool {
            guard let due = connection.repliesAt, due <= now, reaches(connection.server, from: proxy.node) else {
                continue
            }
            (connection.repliesAt, connection.mark) = (nil, connection.mark.union(.answered).subtracting(.asked))
        }
        sweep(proxy)
        guard proxy.dueAt <= now else { return }
        proxy.dueAt = now.advanced(by: proxy.period)
        for pod in replicas where pod.service == 0 { request(pod, by: proxy) }
    }

    private mutating func request(_ pod: Replica, by proxy: Proxy) {
        let free = proxy.pool.lastIndex { $0.wanted === pod && $0.repliesAt == nil }.map { proxy.pool.remove(at: $0) }
        guard let connection = free ?? dial(pod, by: proxy), connection.mark.isDisjoint(with: [.overdue, .closing])
        else { return }
        proxy.requestCount += 1
        let isSlow = proxy.requestCount.isMultiple(of: 17)
        connection.repliesAt = now.advanced(by: isSlow ? Self.slowTime : .zero)
        connection.mark.insert(.asked)
        proxy.pool.append(connection)
        if connection.server !== pod { proxy.strayedAt = now }
    }

    private func dial(_ pod: Replica, by proxy: Proxy) -> Proxy.Connection? {
        let route = machines[proxy.node].table.routes[Destination(transport: .tcp, address: pod.address)]
        guard let server = replicas.first(where: { $0.address == route?.living.first ?? pod.address }),
            reaches(server, from: proxy.node)
        else { return nil }
        return Proxy.Connection(to: pod, server: server)
    }

    private mutating func sweep(_ proxy: Proxy) {
        let daemon = daemons[proxy.node]
        guard daemon.isAwake, !scenario.mutations.keepsRedirects, let shell = daemon.bypass, shell.listedSince != nil,
            let view = daemon.balancer?.view, shell.sweeps.begin(at: now)
        else { return }
        let sweep = Sweeps.Sweep(slices: view.routing.slices, hosts: view.hosts, isOverdue: shell.sweeps.isOverdue)
        var hasMore = false
        for connection in proxy.pool where connection.mark.contains(.redirected) {
            guard let step = sweep.step(for: connection.mark, to: connection.wanted.address, machines[proxy.node].table)
            else { continue }
            hasMore = true
            if case .watch(let bits) = step {
                connection.mark = connection.mark.subtracting(.answered).union(bits)
            } else {
                checker.require(connection.repliesAt == nil, "a request to \(connection.server) is reset", at: now)
                proxy.pool.removeAll { $0 === connection }
            }
        }
        shell.sweeps.finish(hasMore: hasMore, at: now)
    }
}
