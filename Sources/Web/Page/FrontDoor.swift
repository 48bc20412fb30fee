import Balancer

/// The Services as people at home see them: what they can open, and what does not work.
struct FrontDoor {
    /// How many links are shown at once, and how many at all.
    private static let (fewLinks, linkLimit) = (12, 1_000)

    /// What a Service's problem means to those who use it, the worst first.
    private enum Effect: Comparable {
        case notRunning, noAddress, unanswered, slight

        init(_ service: Overview.Service) {
            if service.addresses.isEmpty {
                self = .noAddress
            } else if service.addresses.contains(where: { $0.owner != nil || !$0.advertisers.isEmpty }) {
                // Kubernetes may still count the pods of an unreachable node as ready.
                let isDown =
                    service.outage?.nodes != nil && service.outage?.state == Overview.Outage.State.down.rawValue
                self = isDown && service.problem == nil ? .notRunning : .slight
            } else {
                self = service.readyEndpoints == 0 ? .notRunning : .unanswered
            }
        }

        /// The words after the name of one Service, or of several.
        func words(isOne: Bool) -> String {
            switch self {
            case .notRunning:
                isOne ? "is down: it has no ready pods" : "are down: they have no ready pods"
            case .noAddress: "cannot be reached: \(isOne ? "it has" : "they have") no address"
            case .unanswered: "cannot be reached: no node announces \(isOne ? "its address" : "their addresses")"
            case .slight: "can be reached, but with a warning"
            }
        }
    }

    var services: [Overview.Service]

    /// The part of the page with the links.
    var section: Markup {
        let links = services.flatMap { service in
            (service.links ?? []).map { (link: $0, isUp: Effect(service) == .slight) }
        }
        guard !links.isEmpty else { return .none }
        let items = links.sorted { $0.link.title < $1.link.title }.prefix(Self.linkLimit).map { link, isUp -> Markup in
            let place = link.url.split(separator: "/").dropFirst().joined()
            return """
                <li class="\(isUp ? "up" : "down")"><a href="\(link.url)"><b>Open \(link.title)</b> \
                <span>\(isUp ? place : "currently down")</span></a></li>
                """
        }
        let rest = Array(items.dropFirst(Self.fewLinks))
        let more: Markup =
            rest.isEmpty ? .none : "<details><summary>and \(rest.count) more</summary><ul>\(rest)</ul></details>"
        return
            "<section id=\"open\"><h2>Web apps</h2><ul>\(Array(items.prefix(Self.fewLinks)))</ul>\(more)</section>"
    }

    /// The problems: what each means, then its cause. Alike ones are one line.
    var troubles: [Markup] {
        let groups = Dictionary(grouping: services.filter { $0.problem != nil }) {
            "\(Effect($0)) \(Likeness.pattern(of: $0.problem ?? ""))"
        }
        return groups.sorted { (Effect($0.value[0]), $0.key) < (Effect($1.value[0]), $1.key) }.map { _, group in
            let (first, effect) = (group[0], Effect(group[0]))
            let names = group.prefix(3).map { $0.name.prefix(1).uppercased() + $0.name.dropFirst() }.joined(
                separator: ", ")
            let more = group.count > 3 ? " and \(Page.count(group.count - 3, "other"))" : ""
            let hint = effect == .notRunning ? "; see `kubectl get pods -n \(first.namespace)`" : ""
            return """
                <b>\(names)\(more) \(effect.words(isOne: group.count == 1)).</b> \
                <small>\(first.namespace)/\(first.name): \(first.problem ?? "")\(hint)</small>
                """
        }
    }
}
