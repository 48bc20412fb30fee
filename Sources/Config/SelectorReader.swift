import Balancer
import YAMLParser

/// Reads selectors (metav1.LabelSelector).
extension PoolsReader {
    /// How the keys of a selector are written.
    enum SelectorStyle {
        /// `match-labels`, as in the ConfigMap.
        case configMap
        /// `matchLabels`, as in Kubernetes' own objects.
        case resource

        fileprivate var labels: String { self == .configMap ? "match-labels" : "matchLabels" }
        fileprivate var expressions: String { self == .configMap ? "match-expressions" : "matchExpressions" }
    }

    /// The list of selectors under `key`. An empty one chooses everything.
    mutating func selectors(_ key: String, of section: Section, _ style: SelectorStyle) -> [LabelSelector] {
        section.items(key, &diagnostics).compactMap { selector($0, key, style) }
    }

    /// The selector `node` of the list `key`.
    mutating func selector(_ node: YAML.Node, _ key: String, _ style: SelectorStyle) -> LabelSelector? {
        guard !node.isNull else { return LabelSelector(requirements: []) }
        let name = style == .configMap ? "the node selector" : "the selector in \(key)"
        let keys = [style.labels, style.expressions]
        guard let section = Section(node, name, keys: keys, &diagnostics) else { return nil }
        var requirements: [LabelSelector.Requirement] = []
        if let node = section[style.labels] {
            guard let labels = labels(node, style.labels) else { return nil }
            requirements = labels.sorted { $0.key < $1.key }.map {
                .init(key: $0.key, comparison: .isIn, values: [$0.value])
            }
        }
        requirements += section.items(style.expressions, &diagnostics).compactMap { requirement($0) }
        return LabelSelector(requirements: requirements)
    }

    /// The labels that the mapping `node` has.
    mutating func labels(_ node: YAML.Node, _ name: String) -> [String: String]? {
        guard case .mapping(let entries) = node.content else {
            diagnostics.error("\(name) must be a mapping of labels to values", at: node.location)
            return nil
        }
        return Dictionary(
            entries.map { entry in
                let value = entry.value.isNull ? "" : entry.value.text("the label \(entry.key)", &diagnostics) ?? ""
                return (entry.key, value)
            }
        ) { first, _ in first }
    }

    private mutating func requirement(_ node: YAML.Node) -> LabelSelector.Requirement? {
        let keys = ["key", "operator", "values"]
        guard let section = Section(node, "the expression", keys: keys, &diagnostics) else { return nil }
        guard section["key"] != nil, let operatorNode = section["operator"] else {
            diagnostics.error("the expression needs key and operator", at: section.location)
            return nil
        }
        let values = section.items("values", &diagnostics).compactMap { $0.text("a value", &diagnostics) }
        guard let key = section.text("key", &diagnostics),
            let name = operatorNode.text("operator", &diagnostics)
        else { return nil }
        guard let comparison = LabelSelector.Operator(rawValue: name) else {
            let known = LabelSelector.Operator.allCases.map(\.rawValue).joined(separator: ", ")
            diagnostics.error("operator must be one of \(known), not \(quoted(name))", at: operatorNode.location)
            return nil
        }
        let takesValues = comparison == .isIn || comparison == .notIn
        guard takesValues != values.isEmpty else {
            let rule = takesValues ? "needs at least one item in values" : "takes no values"
            diagnostics.error("the operator \(name) \(rule)", at: section.location(of: "values"))
            return nil
        }
        return LabelSelector.Requirement(key: key, comparison: comparison, values: values)
    }
}
