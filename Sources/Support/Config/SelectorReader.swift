import Model
import YAMLParser

/// Reads selectors (metav1.LabelSelector).
extension PoolsReader {
    /// The most labels and values in all selectors together: they are compared for each Service and node.
    private static let maximumSelectorTerms = 10_000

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
        section.items(key, &diagnostics).compactMap { selector($0, key, of: section, style) }
    }

    /// The selector `node` of the list `key` in `owner`.
    mutating func selector(
        _ node: YAML.Node, _ key: String, of owner: Section, _ style: SelectorStyle
    ) -> LabelSelector? {
        let selector = node.isNull ? LabelSelector(requirements: []) : written(node, key, style)
        let terms = selector?.requirements.reduce(0) { $0 + max(1, $1.values.count) } ?? 0
        selectorTerms[owner.location, default: 0] += max(1, terms)
        return selector
    }

    /// Reports the largest selectors while all together exceed their limit.
    mutating func checkSelectorTerms() {
        var total = selectorTerms.values.reduce(0, +)
        for (location, terms) in selectorTerms.sorted(by: { ($0.value, $0.key) > ($1.value, $1.key) }) {
            guard total > Self.maximumSelectorTerms else { return }
            total -= terms
            diagnostics.error(
                "all selectors together have more than \(Self.maximumSelectorTerms) labels and values, "
                    + "\(terms) of them here: give the objects a common label, and select by that",
                at: location)
        }
    }

    private mutating func written(_ node: YAML.Node, _ key: String, _ style: SelectorStyle) -> LabelSelector? {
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
                let name = "the label \(quoted(entry.key))"
                let value = entry.value.isNull ? "" : entry.value.text(name, &diagnostics) ?? ""
                return (entry.key, value)
            }
        ) { first, _ in first }
    }

    private mutating func requirement(_ node: YAML.Node) -> LabelSelector.Requirement? {
        let keys = ["key", "operator", "values"]
        guard let section = Section(node, "the expression", keys: keys, &diagnostics) else { return nil }
        guard section["key"] != nil, section["operator"] != nil else {
            diagnostics.error("the expression needs key and operator", at: section.location)
            return nil
        }
        let values = section.items("values", &diagnostics).compactMap { $0.text("a value", &diagnostics) }
        let expected = "one of " + LabelSelector.Operator.allCases.map(\.rawValue).joined(separator: ", ")
        guard let key = section.text("key", &diagnostics),
            let comparison = section.value(
                "operator", expected, &diagnostics, parse: LabelSelector.Operator.init(rawValue:))
        else { return nil }
        let takesValues = comparison == .isIn || comparison == .notIn
        guard takesValues != values.isEmpty else {
            let rule = takesValues ? "needs at least one item in values" : "takes no values"
            diagnostics.error("the operator \(comparison.rawValue) \(rule)", at: section.location(of: "values"))
            return nil
        }
        return LabelSelector.Requirement(key: key, comparison: comparison, values: values)
    }
}
