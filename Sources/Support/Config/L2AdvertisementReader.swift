import Model
import YAMLParser

/// Reads L2Advertisements: how nodes announce pools by ARP and neighbour discovery.
extension PoolsReader {
    /// The L2Advertisement `object`, and the pools that it is for.
    mutating func l2Advertisement(_ object: YAML.Node) -> Chooser<L2Advertisement>? {
        let keys = [
            "ipAddressPools", "ipAddressPoolSelectors", "nodeSelectors", "interfaces", "serviceSelectors",
            "preferredNodeSelectors",
        ]
        return translate(object, [:], others: keys) { reader, _, spec in
            let preferences = spec.items("preferredNodeSelectors", &reader.diagnostics)
            let advertisement = L2Advertisement(
                interfaces: reader.texts("interfaces", of: spec),
                nodeSelectors: reader.selectors("nodeSelectors", of: spec, .resource),
                serviceSelectors: reader.selectors("serviceSelectors", of: spec, .resource),
                preferences: preferences.compactMap { reader.preference($0, of: spec) })
            return Chooser(advertisement, object, reader.choice(of: spec))
        }
    }

    private mutating func preference(_ node: YAML.Node, of spec: Section) -> L2Advertisement.Preference? {
        let keys = ["weight", "preference"]
        guard let section = Section(node, "the item of preferredNodeSelectors", keys: keys, &diagnostics) else {
            return nil
        }
        guard section.required("weight", "add \"weight: NUMBER\", from 1 to 100", &diagnostics) != nil,
            let weight = section.integer("weight", in: 1...100, &diagnostics)
        else { return nil }
        let nodes = section["preference"].flatMap { selector($0, "preferredNodeSelectors", of: spec, .resource) }
        return L2Advertisement.Preference(weight: weight, selector: nodes ?? LabelSelector(requirements: []))
    }
}
