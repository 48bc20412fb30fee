import KubeWatch
import Wire

extension WebRoute {
    /// A rule that counts as an app.
    struct Target {
        var rule: Rule
        var title: Title
        /// Whether people begin there.
        var isEntrance: Bool
    }

    /// The entrances, and a rule for each other backend. cert-manager's challenges have routes before they have pods,
    /// and do not count.
    var targets: [Target] {
        let chosen = Title(annotations: annotations)
        var targets: [Target] = entrances.map { rule in
            let name = rule.path.split(separator: "/").last ?? rule.host?.split(separator: ".").first { $0 != "www" }
            return Target(rule: rule, title: chosen ?? Title(name: name ?? metadata.key.name[...]), isEntrance: true)
        }
        var backends = Set<Backend?>(targets.map(\.rule.backend))
        let rest: [Rule] = rules.isEmpty && rejection != nil ? [Rule(path: "/")] : Array(rules.prefix(Self.ruleLimit))
        for rule in rest where !rule.path.hasPrefix("/.well-known") && backends.insert(rule.backend).inserted {
            let first: Target? = targets.first { $0.rule.host == rule.host }
            var title: Title = first?.title ?? chosen ?? Title(name: metadata.key.name)
            if first != nil { title.text += " (\(shortened(rule.backend?.service.name ?? "other", limit: 80)))" }
            targets.append(Target(rule: rule, title: title, isEntrance: false))
        }
        return targets
    }

    /// The rules at which people begin: the root of each host, or else the shortest path to each backend. Their paths
    /// have no first slash, and end before any pattern.
    private var entrances: [Rule] {
        let usable = rules.prefix(Self.ruleLimit).map { rule in
            var rule = rule
            let plain = rule.path.drop { $0 == "/" }.prefix(200).prefix {
                $0.isASCII && ($0.isLetter || $0.isNumber || "/-_.~".contains($0))
            }
            rule.path = String(plain.last == "." ? plain.dropLast() : plain)
            return rule
        }.filter { $0.host?.hasPrefix("*") != true && !$0.path.hasPrefix(".well-known") }
        var found: [Rule] = []
        for rule in usable.sorted(by: { $0.path.count < $1.path.count })
        where !found.contains(where: { $0.host == rule.host && ($0.path.isEmpty || $0.backend == rule.backend) }) {
            found.append(rule)
        }
        return found
    }
}
