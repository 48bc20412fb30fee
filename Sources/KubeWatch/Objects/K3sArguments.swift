/// What k3s's command line says about its built-in load balancer, ServiceLB.
package enum K3sArguments {
    /// The annotation of a Node in which k3s notes its options at each start, with those from its files.
    static let annotation: String = "k3s.io/node-args"

    /// Whether an option among `words` disables ServiceLB.
    package static func disableServiceLB(_ words: [String]) -> Bool {
        listsServiceLB(words.values(ofOption: "disable", "no-deploy"))
    }

    /// Whether one of these comma-separated `lists` names ServiceLB.
    package static func listsServiceLB(_ lists: [String]) -> Bool {
        lists.contains { $0.split(separator: ",").contains { $0.filter { !$0.isWhitespace } == "servicelb" } }
    }

    /// The role of a node whose `annotation` is this `text`; nil if that is no list of words.
    static func role(in text: String) -> Node.K3sRole? {
        guard let words = JSONValue(parsing: Array(text.utf8))?.elements.compactMap(\.string) else { return nil }
        guard words.first(where: { $0 == "server" || $0 == "agent" }) == "server" else { return .agent }
        return disableServiceLB(words) ? .serverWithoutServiceLB : .serverWithServiceLB
    }
}

extension [String] {
    /// The values that this command line gives the option with these `names`: `--name VALUE` or `--name=VALUE`, with
    /// one or two hyphens.
    package func values(ofOption names: String...) -> [String] {
        indices.filter { self[$0].hasPrefix("-") }.compactMap { index in
            let parts = self[index].drop { $0 == "-" }.split(
                separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
            guard names.contains(String(parts[0])) else { return nil }
            return parts.count > 1 ? String(parts[1]) : dropFirst(index + 1).first
        }
    }
}
