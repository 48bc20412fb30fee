import Reporting

/// One app with its state, its history, and the links that open it.
struct AppCard {
    /// A way to open the app in a browser.
    struct Link {
        var url: String
        /// Why it may not open for this visitor, although the app is up.
        var caveat: String?

        /// The URL without its scheme and last slash.
        var place: String { url.split(separator: "/").dropFirst().joined(separator: "/") }
    }

    /// How many colours page.css has for marks.
    private static let colourCount: UInt32 = 12

    /// The entry with the app's worst state.
    var app: NodeStatus.App
    var links: [Link] = []
    /// An emoji or initials; nil unless the app has a link, or will have one with its address.
    var mark: String?

    /// The cards for a visitor who `usesNames` in `.local`, or cannot resolve them.
    static func all(in status: NodeStatus, usesNames: Bool) -> [AppCard] {
        let published = Set<String>(status.services.lazy.flatMap { $0.names ?? [] })
        let tiles: [(app: NodeStatus.App, url: String)] = (status.apps ?? []).compactMap { app in
            (usesNames ? app.url : app.urlByAddress ?? app.url).map { (app, $0) }
        }
        // A second route often redirects HTTP to HTTPS.
        var urls = Set<String>(tiles.filter { $0.url.hasPrefix("https:") }.map { "http" + $0.url.dropFirst(5) })
        var (links, marks): ([String: [Link]], [String: String]) = ([:], [:])
        for (app, url) in tiles where url.isEmpty || urls.insert(url).inserted {
            marks[app.name] = marks[app.name] ?? app.mark
            guard !url.isEmpty else { continue }
            var link = Link(url: url)
            let host = String(link.place.prefix { $0 != ":" && $0 != "/" })
            if host.hasSuffix(".local"), !published.contains(host) {
                link.caveat = "Its name may not resolve"
            } else if host.hasSuffix(".local"), !usesNames {
                link.caveat = "Only in the home network"
            }
            links[app.name, default: []].append(link)
        }
        return status.distinctApps.map { app in
            let all: [Link] = links[app.name] ?? []
            let ranked: [Link] = all.filter { $0.caveat == nil } + all.filter { $0.caveat != nil }
            return AppCard(app: app, links: ranked, mark: marks[app.name])
        }
    }

    /// The namespace of its Service or route.
    var namespace: Substring { app.object.drop { $0 != " " }.prefix { $0 != "/" } }

    /// How it looks.
    var tone: Tone { Tone(app.state, app.suppression) }

    /// The list item.
    func markup(in week: Week) -> Markup {
        let state: String = tone == .calm ? app.suppression?.words ?? "" : Strip.words(app.state)
        let reason: String? = app.reason.flatMap { app.state == .up || $0.hasSuffix(state) ? nil : $0 }
        let remark: String? = reason.map { $0.prefix(1).uppercased() + $0.dropFirst() } ?? links.first?.caveat
        let line: Markup = (remark ?? links.first?.place).map { " <span>\($0)</span>" } ?? .none
        // FNV-1a, so that the colour is the same on every node and after a restart.
        let hash: UInt32 = app.name.utf8.reduce(0x811C_9DC5) { ($0 ^ UInt32($1)) &* 0x0100_0193 }
        let icon: Markup =
            mark.map { "<i class=\"c\(Int((hash >> 8) % Self.colourCount))\" aria-hidden=\"true\">\($0)</i>" } ?? .none
        let label: Markup = "\(icon)<b>\(app.name)</b> <em>\(state)</em>\(line)"
        let head: Markup =
            links.first.map { "<a class=\"head\" href=\"\($0.url)\" title=\"\(app.name): \($0.place)\">\(label)</a>" }
            ?? "<div class=\"head\">\(label)</div>"
        let others: [Markup] = links.dropFirst().map { link in
            "<a href=\"\(link.url)\">\(link.place)</a>\(link.caveat.map { " (\($0.lowercased()))" } ?? "") "
        }
        let also: Markup = others.isEmpty ? .none : "<p>Also at \(others)</p>"
        return """
            <li class="\(tone.rawValue)" data-state="\(app.state.rawValue)">\
            \(head)\(also)\(week.strip(ofApp: app.name))</li>
            """
    }
}
