import Reporting

/// Each app once: those that are down, those that people can open, and then the rest.
struct AppCards {
    /// How many cards of each list are shown before the rest is folded.
    private static let (fewTiles, fewOthers): (Int, Int) = (30, 12)

    var status: NodeStatus
    var week: Week
    /// Whether the visitor can resolve names in `.local`.
    var usesNames: Bool

    /// The part of the page.
    var section: Markup {
        let cards: [AppCard] = AppCard.all(in: status, usesNames: usesNames)
        guard !cards.isEmpty else {
            guard status.cluster != false, !status.isStale else { return .none }
            return """
                <section id="apps"><p class="empty">Each LoadBalancer Service, Ingress, HTTPRoute and IngressRoute \
                gets a card here.</p></section>
                """
        }
        let isFirst = { (card: AppCard) in card.mark != nil || card.tone == .alarm }
        let (first, rest): ([AppCard], [AppCard]) = (cards.filter(isFirst), cards.filter { !isFirst($0) })
        let title: Markup = first.isEmpty || rest.isEmpty ? .none : "<h2>Other apps</h2>"
        return """
            <section id="apps" aria-label="Apps">\(list(first, few: Self.fewTiles, id: "more-apps"))\
            \(title)\(list(rest, few: Self.fewOthers, id: "more-others"))\(week.legend)</section>
            """
    }

    /// If some cards are folded, those of the largest namespaces come last, so that they do not bury the others.
    private func list(_ cards: [AppCard], few: Int, id: String) -> Markup {
        guard !cards.isEmpty else { return .none }
        let counts = Dictionary<Substring, Int>(cards.map { ($0.namespace, 1) }, uniquingKeysWith: +)
        func rank(_ card: AppCard) -> Int {
            switch card.tone {
            case .alarm: 0
            case .warning: 1
            case .calm, .well: max(counts[card.namespace] ?? 0, few)
            }
        }
        let ranks: [Int] = cards.map(rank)
        let order: [Int] = cards.indices.sorted { ranks[$0] < ranks[$1] }
        return .list(order.map { cards[$0].markup(in: week) }, few: few, id: id)
    }
}
