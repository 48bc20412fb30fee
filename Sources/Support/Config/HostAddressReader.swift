import Model
import Wire
import YAMLParser

/// Reads `hostAddresses` of `lbd.yaml`.
enum HostAddressReader {
    /// The most addresses of all entries together: the nodes exchange them in small messages.
    static let limit = 8

    private static let example = "\"- {address: 192.168.2.10, check: kubernetes}\""

    /// The entries in `node`. Errors go to `diagnostics`.
    static func read(_ node: YAML.Node, _ diagnostics: inout Diagnostics) -> [Configuration.HostAddress] {
        var known: Set<IPAddress> = []
        let entries = (node.items("hostAddresses", &diagnostics) ?? []).compactMap { item in
            entry(item, &known, &diagnostics)
        }
        if known.count > limit {
            diagnostics.error(
                "hostAddresses must have at most \(limit) addresses, not \(known.count)", at: node.location)
        }
        return entries
    }

    private static func entry(
        _ item: YAML.Node, _ known: inout Set<IPAddress>, _ diagnostics: inout Diagnostics
    ) -> Configuration.HostAddress? {
        guard case .mapping = item.content else {
            diagnostics.error("an item of hostAddresses must be like \(example), not \(item.kind)", at: item.location)
            return nil
        }
        guard let section = Section(item, "the host address", keys: ["address", "check"], &diagnostics),
            let value = section.required("address", "add one such as 192.168.2.10", &diagnostics)
        else { return nil }
        var nodes = [value]
        if case .sequence(let items) = value.content { nodes = items }
        let addresses = nodes.compactMap { address($0, &known, &diagnostics) }
        if Set(addresses.map(\.family)).count < addresses.count {
            diagnostics.error(
                "address must be one address, or one IPv4 and one IPv6 address: put each further address in "
                    + "its own entry",
                at: value.location)
        }
        guard !addresses.isEmpty else { return nil }
        return Configuration.HostAddress(addresses: addresses, check: check(section, &diagnostics))
    }

    private static func address(
        _ node: YAML.Node, _ known: inout Set<IPAddress>, _ diagnostics: inout Diagnostics
    ) -> IPAddress? {
        guard let text = node.text("address", &diagnostics) else { return nil }
        guard let address = IPAddress(text), !address.isLoopback, !address.isMulticast, address.rawValue != 0 else {
            let hint = Prefix(text).map { ": write \($0.address)" } ?? ""
            diagnostics.error("address must be an IP address on the LAN, not \(quoted(text))\(hint)", at: node.location)
            return nil
        }
        guard known.insert(address).inserted else {
            diagnostics.error("\(address) is in hostAddresses twice: remove one", at: node.location)
            return nil
        }
        return address
    }

    private static func check(_ section: Section, _ diagnostics: inout Diagnostics) -> CheckTarget? {
        guard let node = section["check"], let text = node.text("check", &diagnostics), text != "none" else {
            return nil
        }
        guard let target = CheckTarget(text) else {
            let nearest = Spelling.nearest(to: text, among: ["kubernetes", "none"])
            let hint = nearest.map { "did you mean \(quoted($0))? " } ?? ""
            diagnostics.error(
                "check must be \(CheckTarget.forms), not \(quoted(text)): \(hint)names are not resolved",
                at: node.location)
            return nil
        }
        return target
    }
}
