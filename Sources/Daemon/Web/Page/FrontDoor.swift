import Reporting

/// The first screen, for the household: whether all is well, and what can be opened.
struct FrontDoor {
    /// How many tiles are shown before the rest is folded.
    private static let fewTiles = 30

    var status: NodeStatus
    var tiles: [Tile]
    var problemCount: Int

    /// The state in a few words.
    var headline: String {
        if let down = status.appsDown { return down }
        let apps: [NodeStatus.App] = status.apps ?? []
        let isEveryAppUp: Bool = apps.allSatisfy { $0.state == .up }
        if problemCount == 0 { return isEveryAppUp ? "All is well" : "No problem found" }
        return isEveryAppUp && !apps.isEmpty && !status.isStale ? "All apps are up" : "The cluster needs attention"
    }

    /// The parts of the page.
    var sections: Markup {
        let (style, sign) =
            status.appsDown != nil ? ("trouble", "!") : problemCount > 0 ? ("warning", "!") : ("well", "✓")
        let link: Markup =
            problemCount > 0
            ? "<a href=\"#problems\">\(Words.count(problemCount, "problem")) for the admin</a>"
            : "<a href=\"#admin\">Cluster details</a>"
        let doubt: Markup =
            status.isStale ? "<p>This node cannot reach Kubernetes, so the list may be out of date.</p>" : .none
        return """
            <header id="summary" class="\(style)"><h1><span aria-hidden="true">\(sign)</span> \(headline)</h1>\
            \(link)\(doubt)</header>\(status.cluster == false ? .none : apps)
            """
    }

    /// If some tiles are folded, those of the largest namespaces come last, so that they do not bury the others.
    private var ordered: [Tile] {
        guard tiles.count > Self.fewTiles else { return tiles }
        let counts = Dictionary(tiles.map { ($0.namespace, 1) }, uniquingKeysWith: +)
        let rank = { (tile: Tile) in max(counts[tile.namespace] ?? 0, Self.fewTiles) }
        return tiles.sorted { rank($0) < rank($1) }
    }

    private var apps: Markup {
        let empty: Markup = """
            <p class="empty">Nothing to open yet. Each Ingress, HTTPRoute and IngressRoute, and each LoadBalancer \
            Service with a web port, gets a tile here.</p>
            """
        let list = Markup.list(ordered.map(\.markup), few: Self.fewTiles, id: "more-apps")
        return "<nav id=\"open\" aria-label=\"Apps\">\(tiles.isEmpty ? empty : list)</nav>"
    }
}
