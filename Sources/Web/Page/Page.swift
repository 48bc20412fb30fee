import Balancer
import Reporting
import System
import Wire

/// The page that shows the home network: what is wrong, what can be opened, which node answers for what, which
/// addresses are free, and what happened in the last day. All facts are in its HTML; the script only asks for it again.
struct Page {
    /// How much of the past is shown.
    private static let pastSeconds = 86_400
    /// The most lines of it.
    private static let lineLimit = 200

    /// The state as people see it.
    var status: NodeStatus
    /// What happened, the oldest first.
    var history: [HistoryEntry]
    /// The port of this page, which the pages of the other nodes share.
    var port: UInt16
    /// Now, in whole seconds since 1970 began (UTC).
    var now: Int
    /// The entry of `status.problems` that only sums up problems of Services, which the page lists anyway.
    var shortage: String?

    /// The whole document.
    var html: String {
        let title = troubles.isEmpty ? "All is well" : "\(Self.count(troubles.count, "problem"))"
        let page: Markup = """
            <!DOCTYPE html>
            <html lang="en">
            <head>
            <meta charset="utf-8">
            <meta name="viewport" content="width=device-width, initial-scale=1">
            <meta name="color-scheme" content="light dark">
            <title>\(title) – lbd on \(status.node)</title>
            <link rel="icon" href="data:,">
            <noscript><meta http-equiv="refresh" content="2"></noscript>
            <style>\(PageAssets.style)</style>
            </head>
            <body>
            <p id="lost" role="alert" hidden><strong>\(status.node) is unreachable.</strong> This page shows the state
            at <time id="seen"></time>. Try another node: \(links)</p>
            <main id="main">
            <header><p>lbd \(status.version) on <strong>\(status.node)</strong>\(neighbours)</p></header>
            \(summary(title))\(FrontDoor(services: status.services).section)\(nodes)\
            \(PoolFields(status: status).section)\(routers)\(past)
            </main>
            <script>\(PageAssets.script)</script>
            </body>
            </html>

            """
        return page.html
    }

    // MARK: The beginning

    /// What needs a person: first what people at home notice.
    private var troubles: [Markup] {
        let dead = known.filter { !$0.isAlive }.map {
            "Node \($0.name) is unreachable: it is powered off or disconnected, or its lbd has stopped."
        }
        // The leader also counts the Services that wait for an address.
        let others = status.problems.filter { $0 != shortage }
        let all = status.bypasses ?? []
        let bypassed = NodeStatus.Bypass.State.bypassed.rawValue
        let (failing, working) = (all.filter { $0.state != bypassed }, all.filter { $0.state == bypassed })
        let lines = failing.map { "\($0.sentence)." } + dead + others + working.map { "\($0.sentence)." }
        return FrontDoor(services: status.services).troubles + lines.map { "\($0)" }
    }

    private func summary(_ title: String) -> Markup {
        let troubles = troubles
        guard !troubles.isEmpty else {
            return """
                <section id="summary" class="well"><h1><span aria-hidden="true">✓ </span>\(title)</h1>
                <p>\(tally)</p></section>
                """
        }
        let items = troubles.prefix(20).map { "<li>\($0)</li>" as Markup }
        let rest: Markup = troubles.count > 20 ? "<li>… and \(troubles.count - 20) more: see lbd status</li>" : .none
        return """
            <section id="summary" class="trouble"><h1><span aria-hidden="true">! </span>\(title)</h1>
            <ul>\(items)\(rest)</ul><p>\(tally)</p></section>
            """
    }

    private var tally: String {
        let addresses = status.services.reduce(0) { $0 + $1.addresses.count } + (status.hostAddresses?.count ?? 0)
        let services = status.cluster ?? true ? "\(Self.count(status.services.count, "Service")), " : ""
        return "\(services)\(Self.count(addresses, "address")) in use."
    }

    // MARK: The nodes

    /// The other nodes' pages, by name.
    private var pages: [(node: String, url: String)] {
        status.gossip.filter { $0.name != status.node }.compactMap { member in
            SocketAddress(member.address).map { (member.name, "http://\(SocketAddress($0.address, port: port))/") }
        }
    }

    private var links: [Markup] { pages.map { "<a href=\"\($0.url)\">\($0.node)</a> " } }

    private var neighbours: Markup { pages.isEmpty ? .none : " · other nodes: <span>\(links)</span>" }

    /// The nodes, and whether they are heard. The gossip knows that before their Leases end.
    private var known: [(name: String, isAlive: Bool, problem: String?)] {
        let failed = status.bypasses?.filter { $0.cause == NodeStatus.Bypass.Cause.unreachable.rawValue }.map(\.node)
        let unheard = Set(status.gossip.filter { $0.status != "alive" }.map(\.name) + (failed ?? []))
        var known = status.members.map {
            (name: $0.name, isAlive: $0.isAlive && !unheard.contains($0.name), problem: $0.problem)
        }
        if known.isEmpty { known = status.gossip.map { ($0.name, $0.status == "alive", nil) } }
        if !known.contains(where: { $0.name == status.node }) { known.insert((status.node, true, nil), at: 0) }
        return known
    }

    private var nodes: Markup {
        let served = served
        let cards = known.map { node -> Markup in
            let state =
                node.isAlive
                ? (node.name == status.leader ? "alive, leader" : "alive") : "unreachable"
            return """
                <li class="card \(node.isAlive ? "alive" : "dead")"><h3>\(node.name)</h3><p>\(state)</p>\
                \(node.problem.map { "<p>Cannot announce: \($0)</p>" } ?? .none)\(list(served[node.name] ?? []))</li>
                """
        }
        return """
            <section id="nodes"><h2>Nodes and their addresses</h2><ul class="cards">\(cards)</ul>\
            \((status.notes ?? []).map { "<p class=\"note\">Note: \($0)</p>" as Markup })</section>
            """
    }

    /// What each node answers for: addresses and whose they are.
    private var served: [String: [(address: String, owner: String)]] {
        var served: [String: [(address: String, owner: String)]] = [:]
        func add(_ address: Overview.Address, _ owner: String) {
            for carrier in address.carriers ?? [] {
                let clients = "\(carrier.clients) client\(carrier.clients == 1 ? "" : "s")"
                served[carrier.node, default: []].append((address.address, "\(owner), \(clients)"))
            }
            for node in address.owner.map({ [$0] }) ?? address.advertisers where address.carriers == nil {
                served[node, default: []].append((address.address, owner))
            }
        }
        for host in status.hostAddresses ?? [] { add(host.address, "host address") }
        for service in status.services {
            for address in service.addresses { add(address, "\(service.namespace)/\(service.name)") }
        }
        return served
    }

    private func list(_ served: [(address: String, owner: String)]) -> Markup {
        guard !served.isEmpty else { return "<p>Announces no addresses.</p>" }
        let lines = served.prefix(500).map { "<li><b>\($0.address)</b> \($0.owner)</li>" as Markup }
        let few = 12
        guard lines.count > few else { return "<ul>\(lines)</ul>" }
        return """
            <ul>\(Array(lines.prefix(few)))</ul><details><summary>and \(served.count - few) more</summary>\
            <ul>\(Array(lines.dropFirst(few)))</ul></details>
            """
    }

    // MARK: The routers

    private var routers: Markup {
        guard !status.peers.isEmpty else { return .none }
        let rows = status.peers.map { peer -> Markup in
            let isUp = peer.state == "Established"
            return """
                <tr class="\(isUp ? "alive" : "dead")"><th scope="row">\(peer.address)</th><td>\(isUp ? "up" : peer.state)</td>\
                <td>\(peer.bfd ?? "not used")</td><td>\(peer.announced) of \(peer.wanted)</td>\
                <td>\(isUp ? "" : peer.lastError ?? "")</td></tr>
                """
        }
        return """
            <section id="routers"><h2>BGP peers of \(status.node)</h2><div class="wide"><table>
            <thead><tr><th scope="col">Router</th><th scope="col">BGP</th><th scope="col">BFD</th><th scope="col">Routes advertised</th>\
            <th scope="col">Last error</th></tr></thead><tbody>\(rows)</tbody></table></div></section>
            """
    }

    // MARK: The past

    private var past: Markup {
        let lately = history.filter { $0.time > now - Self.pastSeconds }
        let lines = Likeness.folded(lately.reversed()).prefix(Self.lineLimit).map { entry, others -> Markup in
            let times: Markup =
                others > 0 ? " (and \(others) more like it)" : entry.times.map { " (\($0) times)" } ?? .none
            let mark = [.error, .warning].contains(entry.kind) ? "! " : ""
            let machine = WallClock.text(entry.time, format: "%FT%TZ", isUTC: true)
            let clock = WallClock.text(entry.time, format: "%a %H:%M:%S")
            return """
                <li class="\(entry.kind.rawValue)"><time datetime="\(machine)">\(clock)</time> <span>\(mark)\(entry.text)\(times)</span></li>
                """
        }
        let list: Markup = lines.isEmpty ? "<p>Nothing.</p>" : "<ol>\(lines)</ol>"
        return "<section id=\"past\"><h2>Events in the last 24 hours</h2>\(list)</section>"
    }

    static func count(_ number: Int, _ noun: String) -> String {
        "\(number) \(noun)\(number == 1 ? "" : noun.hasSuffix("s") ? "es" : "s")"
    }
}
