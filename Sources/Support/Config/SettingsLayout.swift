import YAMLParser

/// Which key of lbd.yaml belongs where, to explain a key at the wrong level or a file of the wrong kind.
package enum SettingsLayout {
    /// The top-level keys.
    static let rootKeys = [
        "node", "kubernetes", "allocate", "pools", "state", "runtime", "interfaces", "announcements", "placement",
        "addresses", "election", "hostAddresses", "gossip", "bgp", "metrics", "names", "bypass", "portForwarding",
        "notifications",
    ]

    /// The keys under each top-level key.
    static let sections = [
        "kubernetes": ["enabled", "kubeconfig", "namespace", "configMap", "leaseNamespace", "loadBalancerClass"],
        "interfaces": ["include", "exclude", "wireless"],
        "announcements": ["refreshSeconds"],
        "addresses": ["probe", "conflicts", "strict"],
        "election": ["failback", "preferred", "wiredFirst", "followPods"],
        "hostAddresses": ["address", "check"],
        "gossip": ["bind", "port", "join", "encrypted", "secretFile"],
        "bgp": ["listen"],
        "metrics": ["listen"],
        "notifications": ["urlFile", "format"],
    ]

    /// The error for `key` where it is not known; nil if it is no key of lbd.yaml at all.
    static func misplacement(of key: String) -> String? {
        if rootKeys.contains(key) { return "\(quoted(key)) belongs at the top level: remove its indentation" }
        // The manual names a key by its path.
        let path = key.split(separator: ".", maxSplits: 1).map(String.init)
        if path.count == 2, sections[path[0]] != nil {
            return "\(quoted(key)) is a path, not a key: write \(quoted(path[1])) and indent it below \"\(path[0]):\""
        }
        let homes = homes(of: key)
        guard !homes.isEmpty else { return nil }
        return "\(quoted(key)) belongs under \(homes.joined(separator: " or ")): indent it below a line "
            + homes.map { "\"\($0):\"" }.joined(separator: " or ")
    }

    /// The first indented key in `bytes` that is not below its section. Uncommenting a key without its section often
    /// gives a syntax error, which does not show the cause.
    static func strayKey(in bytes: [UInt8]) -> (message: String, location: YAML.Location)? {
        let text = String(decoding: YAML.legible(bytes), as: UTF8.self)
        var section = ""
        for (index, line) in text.split(omittingEmptySubsequences: false, whereSeparator: \.isNewline).enumerated() {
            let indentation = line.prefix { $0 == " " }.count
            let key = String(line.dropFirst(indentation).prefix(while: \.isLetter))
            guard !key.isEmpty, line.dropFirst(indentation + key.count).first == ":" else { continue }
            if indentation == 0 { section = key }
            guard indentation > 0, !homes(of: key).contains(section), let message = misplacement(of: key) else {
                continue
            }
            return (message, YAML.Location(line: index + 1, column: indentation + 1))
        }
        return nil
    }

    /// Whether the text of `file` holds settings rather than pools. With only comments in it, its name tells.
    static func isSettings(_ bytes: [UInt8], file: String) -> Bool {
        var diagnostics = Diagnostics(file: file)
        guard let root = YAML.compose(bytes, &diagnostics) else { return false }
        if root.isNull { return file.split(separator: "/").last == "lbd.yaml" }
        guard case .mapping(let entries) = root.content else { return false }
        // With a list, these two keys are more likely an attempt at pools.
        guard ["pools", "addresses"].allSatisfy({ root[$0]?.elements.isEmpty ?? true }) else { return false }
        return !entries.isEmpty && entries.allSatisfy { misplacement(of: $0.key) != nil }
    }

    /// Whether `root` holds pools, in lbd's format or as Kubernetes objects, and no settings.
    static func isPools(_ root: YAML.Node) -> Bool {
        let marks = PoolsReader.rootKeys.contains { root[$0] != nil }
        let isObject = root["apiVersion"] != nil && !["Config", nil].contains(root["kind"]?.string)
        return (marks || isObject) && rootKeys.allSatisfy { root[$0] == nil }
    }

    private static func homes(of key: String) -> [String] {
        sections.filter { $0.value.contains(key) }.keys.sorted()
    }
}
