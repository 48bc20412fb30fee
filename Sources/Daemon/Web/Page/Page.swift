import Model
import Reporting
import Wire

/// The web page: what is wrong, the apps, and below them the cluster for its admin. All facts are in its HTML; the
/// script only asks for it again.
struct Page {
    /// How many lines of a list are shown at once, and how many at all.
    private static let (fewLines, lineLimit) = (6, 100)
    /// How many problems are shown at once, since they stand above the apps.
    private static let fewProblems: Int = 3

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
    /// The last seven days.
    var availability = Availability()
    /// Whether the visitor can resolve names in `.local`.
    var usesNames = true

    /// The whole document.
    var html: String {
        let (problems, week) = (problems, Week(status, availability, nowSeconds: now))
        let headline = Headline(status, hasProblems: !problems.isEmpty)
        let count: Markup = "<h2>\(Words.count(problems.count, "problem")) for the admin</h2>"
        let sections = [
            headline.section, list(problems, count, id: "problems", few: Self.fewProblems),
            AppCards(status: status, week: week, usesNames: usesNames).section, week.section, heading,
            NodeCards(status: status, week: week).section,
            list(forwards(failing: false), "<h3>Port forwards on the router</h3>", id: "forwards"),
            PoolBars(status: status).section, routers,
            list(status.allNotes.map(Self.line), "<h3>Notes</h3>", id: "notes"),
            Timeline(history: history, now: now, nodes: Set((status.nodes ?? []).map(\.name))).section,
        ]
        let page: Markup = """
            <!DOCTYPE html>
            <html lang="en">
            <head>
            <meta charset="utf-8">
            <meta name="viewport" content="width=device-width, initial-scale=1">
            <meta name="color-scheme" content="light dark">
            <title>\(headline.text) – lbd on \(status.node)</title>
            <link rel="icon" href="\(PageAssets.icon)">
            <style>\(PageAssets.style)</style>
            </head>
            <body>
            <p id="lost" role="alert" hidden><strong>\(status.node) is unreachable.</strong> This page shows the state
            at <time id="seen"></time>. Try another node: \(links)</p>
            <main id="main">\(sections)</main>
            <noscript><p>Reload the page to see changes.</p></noscript>
            <script>\(PageAssets.script)</script>
            </body>
            </html>

            """
        return page.html
    }

    // MARK: The admin's part

    private var heading: Markup {
        let others: Markup = pages.isEmpty ? .none : " The same page on: \(links)"
        return """
            <section id="admin"><h2>Cluster</h2>\
            <p>\(tally) This is lbd \(status.version) on \(status.node).\(others)</p></section>
            """
    }

    /// What needs a person: the incidents first, and of them those with which apps are down.
    private var problems: [Markup] {
        // The leader also counts the Services that wait for an address.
        let others = status.otherProblems.filter { $0 != shortage } + status.otherFailures
        let incidents: [Incident] = (status.incidents ?? []).sorted { !$0.apps.isEmpty && $1.apps.isEmpty }
        return incidents.map(\.markup) + ServiceProblems(status: status).lines.map { "<li>\($0)</li>" }
            + others.map(Self.line) + forwards(failing: true)
    }

    private func forwards(failing: Bool) -> [Markup] {
        (status.forwards ?? []).filter { $0.isFailing == failing }.map { Self.line($0.sentence) }
    }

    private func list(_ lines: [Markup], _ title: Markup, id: String, few: Int = Self.fewLines) -> Markup {
        guard !lines.isEmpty else { return .none }
        let items = Array(lines.prefix(Self.lineLimit))
        return """
            <section id="\(id)">\(title)\(Markup.list(items, few: few, id: "more-\(id)"))\
            \(Markup.omitted(lines.count - Self.lineLimit))</section>
            """
    }

    private var tally: String {
        let addresses = status.services.reduce(0) { $0 + $1.addresses.count } + (status.hostAddresses?.count ?? 0)
        let services = status.cluster ?? true ? "\(Words.count(status.services.count, "Service")), " : ""
        return "\(services)\(Words.count(addresses, "address")) in use."
    }

    /// The other nodes' pages, by name.
    private var pages: [(node: String, url: String)] {
        status.gossip.filter { $0.name != status.node }.compactMap { member in
            SocketAddress(member.address).map { (member.name, "http://\(SocketAddress($0.address, port: port))/") }
        }
    }

    private var links: [Markup] { pages.map { "<a href=\"\($0.url)\">\($0.node)</a> " } }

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
            <section id="routers"><h3>BGP peers of \(status.node)</h3><div class="wide"><table>
            <thead><tr><th scope="col">Router</th><th scope="col">BGP</th><th scope="col">BFD</th><th scope="col">Routes advertised</th>\
            <th scope="col">Last error</th></tr></thead><tbody>\(rows)</tbody></table></div></section>
            """
    }

    // MARK: Words

    private static func line(_ message: String) -> Markup { "<li>\(sentence(message))</li>" }

    /// `message` with a full stop, and with a capital letter unless it begins with a name.
    static func sentence(_ message: String) -> String {
        let first = message.prefix { $0 != " " }
        let isWord = first != "lbd" && first.allSatisfy(\.isLowercase)
        let text = isWord ? message.prefix(1).uppercased() + message.dropFirst() : message
        return text.hasSuffix(".") || text.hasSuffix("?") ? text : text + "."
    }
}
