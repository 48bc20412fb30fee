import Reporting

/// The top of the page: the state of the apps in a few words.
struct Headline {
    /// The words, which are also the page's title.
    let text: String
    private let tone: Tone
    private let status: NodeStatus

    /// `hasProblems` says whether the page lists any.
    init(_ status: NodeStatus, hasProblems: Bool) {
        self.status = status
        let tones: [Tone] = status.distinctApps.map { Tone($0.state, $0.suppression) }
        switch status.headline {
        case (let words, .down)?:
            (text, tone) = (words, .alarm)
        case (let words, .unknown)?:
            (text, tone) = (words, hasProblems || status.isStale || tones.contains(.warning) ? .warning : .calm)
        case _ where status.isStale:
            (text, tone) = ("The state of the apps is not known", .warning)
        case (let words, .up)?:
            (text, tone) = hasProblems ? ("\(words), but the cluster needs attention", .warning) : (words, .well)
        case nil where hasProblems:
            (text, tone) = ("The cluster needs attention", .warning)
        case nil:
            (text, tone) = (tones.isEmpty ? "No apps yet" : "No app is monitored", .calm)
        }
    }

    /// The part of the page.
    var section: Markup {
        let sign: String =
            switch tone {
            case .well: "✓"
            case .calm: "i"
            case .warning, .alarm: "!"
            }
        let doubt: Markup =
            status.isStale ? "<p>This node cannot reach Kubernetes, so the list may be out of date.</p>" : .none
        // No incident gives this cause.
        let nodes: [String] = (status.nodes ?? []).filter { $0.suppression == .maintenance }.map(\.name)
        let maintenance: Markup =
            nodes.isEmpty ? .none : "<p>\(Words.list(nodes)) \(nodes.count == 1 ? "is" : "are") in maintenance.</p>"
        return """
            <header id="summary" class="\(tone.rawValue)"><h1><span aria-hidden="true">\(sign)</span> \(text)</h1>\
            <a href="#admin">Cluster details</a>\(doubt)\(maintenance)</header>
            """
    }
}
