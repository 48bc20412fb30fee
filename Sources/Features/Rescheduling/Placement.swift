import KubeWatch
import Model

// The scheduler's hard rules, as far as they decide which nodes could get a replacement. Free resources are left out.

extension PodSpec {
    static let required = "requiredDuringSchedulingIgnoredDuringExecution"

    /// Whether its labels and taints let the scheduler choose `node`.
    func fits(_ node: Node) -> Bool { chooses(node) && tolerates(node) }

    fileprivate func chooses(_ node: Node) -> Bool {
        let isChosen = affinity?["nodeAffinity"]?[Self.required]?["nodeSelectorTerms"]?.elements.contains {
            node.labels.meet($0["matchExpressions"]) && ["metadata.name": node.name].meet($0["matchFields"])
        }
        return isChosen != false && (nodeSelector ?? [:]).allSatisfy { node.labels[$0] == $1 }
    }

    fileprivate func tolerates(_ node: Node) -> Bool {
        node.taints.allSatisfy { taint in
            taint.effect == "PreferNoSchedule" || tolerations?.contains { $0.matches(taint) } == true
        }
    }
}

extension AppPod {
    /// Those of `targets` that the required anti-affinity allows: its own, and that of the other `pods`. A terminating
    /// pod still counts, and so does this one.
    func apart(from pods: [AppPod], on targets: [Node], among nodes: [String: Node]) -> [Node] {
        let taken = pods.flatMap { other in
            (keys(avoiding: other) + other.keys(avoiding: self)).compactMap { key in
                nodes[other.spec.nodeName ?? ""]?.labels[key].map { (key, $0) }
            }
        }
        return targets.filter { node in !taken.contains { node.labels[$0] == $1 } }
    }

    /// The topology keys of its anti-affinity to `other`. A namespaceSelector is taken to select every namespace.
    private func keys(avoiding other: AppPod) -> [String] {
        (spec.affinity?["podAntiAffinity"]?[PodSpec.required]?.elements ?? []).compactMap { term in
            let named = term["namespaces"]?.elements.compactMap(\.string) ?? []
            let namespaces = named.isEmpty ? [metadata.namespace] : named
            let isNear = term["namespaceSelector"] != nil || namespaces.contains(other.metadata.namespace)
            return isNear && other.matches(term["labelSelector"]) ? term["topologyKey"]?.string : nil
        }
    }

    /// Those of `targets` that its topology spread constraints allow. Neither terminating `pods` nor this one count.
    func spread(among pods: [AppPod], on targets: [Node], among nodes: [String: Node]) -> [Node] {
        let constraints = (spec.topologySpreadConstraints ?? []).filter { $0.whenUnsatisfiable == "DoNotSchedule" }
        return constraints.reduce(targets) { targets, constraint in
            let key = constraint.topologyKey
            let counted = nodes.values.filter { node in
                constraints.allSatisfy { node.labels[$0.topologyKey] != nil }
                    && (constraint.nodeAffinityPolicy == "Ignore" || spec.chooses(node))
                    && (constraint.nodeTaintsPolicy != "Honor" || spec.tolerates(node))
            }
            let peers = pods.filter { other in
                other.metadata.uid != metadata.uid && other.metadata.deletionTimestamp == nil
                    && other.metadata.namespace == metadata.namespace && other.matches(constraint.labelSelector)
                    && (constraint.matchLabelKeys ?? []).allSatisfy { [nil, other.labels[$0]].contains(labels[$0]) }
            }
            var counts: [String?: Int] = [:]
            for node in counted {
                counts[node.labels[key], default: 0] += peers.count { $0.spec.nodeName == node.name }
            }
            let least = counts.count < constraint.minDomains ?? 1 ? 0 : counts.values.min() ?? 0
            let own = matches(constraint.labelSelector) ? 1 : 0
            return targets.filter { node in
                counts[node.labels[key]].map { $0 + own - least <= constraint.maxSkew } ?? false
            }
        }
    }

    private var labels: [String: String] { metadata.labels ?? [:] }

    /// Whether a metav1.LabelSelector selects it. A missing one selects nothing.
    private func matches(_ selector: JSONValue?) -> Bool {
        guard let selector, labels.meet(selector["matchExpressions"]) else { return false }
        guard case .object(let wanted)? = selector["matchLabels"] else { return true }
        return wanted.allSatisfy { labels[$0] == $1.string }
    }
}

extension Node {
    var name: String { metadata.key.name }
}

extension [String: String] {
    /// Whether these labels meet a list of requirements. One with an unknown operator is not met.
    fileprivate func meet(_ requirements: JSONValue?) -> Bool {
        (requirements?.elements ?? []).allSatisfy { each in
            guard let key = each["key"]?.string,
                let comparison = each["operator"]?.string.flatMap(LabelSelector.Operator.init)
            else { return false }
            let values = each["values"]?.elements.compactMap(\.string) ?? []
            return LabelSelector(requirements: [.init(key: key, comparison: comparison, values: values)]).matches(self)
        }
    }
}
