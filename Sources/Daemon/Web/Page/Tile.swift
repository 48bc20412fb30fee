import Reporting

/// An app that people can open in a browser.
struct Tile: Hashable {
    /// How many colours page.css has for marks.
    private static let colourCount: UInt32 = 12

    var app: NodeStatus.App
    var url: String
    /// Why the link may not open for this visitor, although the app is up.
    var caveat: String?

    /// The tiles for a visitor who `usesNames` in `.local`, or cannot resolve them.
    static func all(in status: NodeStatus, usesNames: Bool) -> [Tile] {
        let published = Set<String>(status.services.lazy.flatMap { $0.names ?? [] })
        let all: [Tile] = (status.apps ?? []).compactMap { app in
            guard let url = usesNames ? app.url : app.urlByAddress ?? app.url else { return nil }
            let host = String(url.split(separator: "/").dropFirst().first?.prefix { $0 != ":" } ?? "")
            var tile = Tile(app: app, url: url.isEmpty ? "#problems" : url)
            if host.hasSuffix(".local"), !published.contains(host) {
                tile.caveat = "Its name may not resolve"
            } else if host.hasSuffix(".local"), !usesNames {
                tile.caveat = "Only in the home network"
            }
            return tile
        }
        // A second route often redirects HTTP to HTTPS.
        var urls = Set(all.filter { $0.url.hasPrefix("https:") }.map { "http" + $0.url.dropFirst("https".count) })
        return all.filter { $0.url.hasPrefix("#") || urls.insert($0.url).inserted }
    }

    /// The namespace of its Service or route.
    var namespace: Substring { app.object.drop { $0 != " " }.prefix { $0 != "/" } }

    /// The list item.
    var markup: Markup {
        let place = url.split(separator: "/").dropFirst().joined(separator: "/")
        let reason: String = app.reason ?? ""
        let (style, line) =
            switch app.state {
            case .up: caveat.map { ("unsure", $0) } ?? ("up", place)
            case .unknown: ("unsure", reason.prefix(1).uppercased() + reason.dropFirst())
            case .down: ("down", "Down: \(reason)")
            }
        // FNV-1a, so that the colour is the same on every node and after a restart.
        let hash = app.name.utf8.reduce(0x811C_9DC5 as UInt32) { ($0 ^ UInt32($1)) &* 0x0100_0193 }
        return """
            <li class="\(style)"><a href="\(url)" title="\(app.name): \(place)">\
            <i class="c\(Int((hash >> 8) % Self.colourCount))" aria-hidden="true">\(app.mark)</i>\
            <b>\(app.name)</b> <span>\(line)</span></a></li>
            """
    }
}
