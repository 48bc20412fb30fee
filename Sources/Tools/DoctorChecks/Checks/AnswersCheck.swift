import Reporting
import Wire

/// Whether each address is announced by its owner, and by nobody else.
enum AnswersCheck {
    /// The answers to the question who has an address.
    struct Answer: Hashable {
        /// The address.
        var address: IPAddress
        /// The node that announces it, according to the daemon.
        var owner: String
        /// The MAC addresses that replied; nil if the question could not be asked.
        var macAddresses: [MACAddress]?
    }

    /// The replies, and which MAC address is which node's.
    struct Evidence {
        /// This node's name.
        var node: String
        /// The answers, ascending by address.
        var answers: [Answer]
        /// The other nodes' names, by the MAC addresses that they answer from.
        var nodes: [MACAddress: String] = [:]
        /// The addresses that were not asked for, since they are in no network of this node.
        var unasked: [String] = []
        /// Whether the daemon may not know all nodes, their addresses and the Services.
        var isStale = false
    }

    /// `evidence` is nil without a daemon, which alone knows the addresses of Services.
    static func findings(_ evidence: Evidence?, naming: DHCPCheck.Naming) -> [Finding] {
        guard let evidence else {
            return [
                .unknown(
                    .answers, "not checked: only the daemon knows the owner of each address",
                    advice: "Run lbd doctor again while the daemon runs.")
            ]
        }
        var findings: [Finding] = []
        let right = evidence.answers.filter { isRight($0, evidence) }
        // This node does not hear its own answers: for its own addresses, the check shows only that no other host
        // answers.
        let own = right.count { $0.owner == evidence.node }
        let others = right.count - own
        if others > 0 {
            findings.append(.fine(.answers, "only the owner replies for \(Words.count(others, "address"))"))
        }
        if own > 0 {
            findings.append(
                .fine(.answers, "no other host replies for the \(Words.count(own, "address")) of this node"))
        }
        findings += evidence.answers.flatMap { self.findings($0, evidence, naming) }
        let unsent = evidence.answers.count { $0.macAddresses == nil }
        if unsent > 0 {
            findings.append(
                .unknown(
                    .answers, "no request could be sent for \(Words.count(unsent, "address"))",
                    advice: "Run lbd doctor as root."))
        }
        if !evidence.unasked.isEmpty {
            findings.append(
                .unknown(
                    .answers,
                    "not checked, because this node is not in their subnet: " + listed(evidence.unasked),
                    advice: "Run lbd doctor on a node in that subnet."))
        }
        if findings.isEmpty {
            findings.append(
                evidence.isStale
                    ? .unchecked(.answers, "who replies for the Services")
                    : .fine(.answers, "no address is announced in layer 2 mode"))
        }
        return findings
    }

    private static func isRight(_ answer: Answer, _ evidence: Evidence) -> Bool {
        guard let stations = answer.macAddresses else { return false }
        if answer.owner == evidence.node { return stations.isEmpty }
        return stations.count == 1 && evidence.nodes[stations[0]] == answer.owner
    }

    private static func findings(
        _ answer: Answer, _ evidence: Evidence, _ naming: DHCPCheck.Naming
    ) -> [Finding] {
        guard let stations = answer.macAddresses, !isRight(answer, evidence) else { return [] }
        guard !stations.isEmpty else {
            return [
                .error(
                    .answers, "no host replies for \(answer.address), whose owner is \(answer.owner)",
                    advice:
                        "Run lbd doctor on \(answer.owner), and check whether a switch or access point filters ARP "
                        + "or multicast."
                )
            ]
        }
        if evidence.isStale, answer.owner != evidence.node, stations.count == 1, evidence.nodes[stations[0]] == nil {
            let subject = "whether \(naming(stations[0])), which replies for \(answer.address), is \(answer.owner)"
            return [.unchecked(.answers, subject)]
        }
        let kind = evidence.isStale ? "may be a node" : "is not a node"
        return stations.filter { evidence.nodes[$0] != answer.owner }.map { station in
            if let node = evidence.nodes[station] {
                return .error(
                    .answers,
                    "\(node) also replies for \(answer.address), whose owner is \(answer.owner)",
                    advice: "Run lbd doctor on \(node). The usual causes are kube-proxy in IPVS mode without "
                        + "strictARP, a MetalLB speaker and kube-vip.")
            }
            return .error(
                .answers,
                "\(naming(station)), which \(kind), replies for \(answer.address), "
                    + "whose owner is \(answer.owner)",
                advice: "Give that host another address, or remove the address from the pool. If it is a node, "
                    + "stop the MetalLB speaker or kube-vip on it.")
        }
    }

    private static func listed(_ items: [String]) -> String {
        items.prefix(8).joined(separator: ", ") + (items.count > 8 ? " and \(items.count - 8) more" : "")
    }
}
