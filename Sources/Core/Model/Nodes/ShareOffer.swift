import Wire

/// What a node publishes while a Service asks for a share. Its words in the `NodeAttributes`:
///
/// - `share`, or `share/placement`, `share/ipvs` or `share/wifi` for a node with that problem
/// - `+dc:a6:32:00:00:01@192.168.2.11/24` for its MAC address in a network of the pools
package struct ShareOffer: Hashable, Sendable {
    /// The most networks that are published: the gossip has little room.
    package static let macAddressLimit = 4
    private static let word = "share"
    private static let macAddressMark = "+"

    /// Why a node cannot be a share node.
    package enum Problem: String, Sendable {
        /// Its kernel has the addresses that it owns.
        case placement = "placement"
        /// Its kernel replies for the addresses of all Services.
        case ipvs = "ipvs"
        /// The node has no cable.
        case wifi = "wifi"
    }

    /// nil if the node can be a share node.
    package var problem: Problem?
    /// Its MAC address in each network.
    package var macAddresses: [Prefix: MACAddress] = [:]

    /// A value with these fields.
    package init(problem: Problem? = nil, macAddresses: [Prefix: MACAddress] = [:]) {
        (self.problem, self.macAddresses) = (problem, macAddresses)
    }

    /// The node's MAC address in the narrowest network that holds `address`.
    package func macAddress(inSubnetOf address: IPAddress) -> MACAddress? {
        macAddresses.filter { $0.key.contains(address) }.max { $0.key.length < $1.key.length }?.value
    }

    var words: [String] {
        [Self.encodedShareToken(for: problem)]
            + macAddresses.sorted { $0.key < $1.key }.map { "\(Self.macAddressMark)\($1)@\($0)" }
    }

    private static func encodedShareToken(for problem: Problem?) -> String {
        problem.map { "\(word)/\($0.rawValue)" } ?? word
    }
}

extension ShareOffer {
    /// Parses the offer among the words of node attributes; nil if there is none, or its problem is not known here.
    package init?(among words: [Substring]) {
        problem = words.first { $0.hasPrefix("\(Self.word)/") }.flatMap {
            Problem(rawValue: String($0.dropFirst(Self.word.count + 1)))
        }
        guard words.contains(Self.encodedShareToken(for: problem)[...]) else { return nil }
        for word in words where word.hasPrefix(Self.macAddressMark) {
            let parts = word.dropFirst().split(separator: "@")
            if parts.count == 2, let prefix = Prefix(parts[1]) { macAddresses[prefix] = MACAddress(parts[0]) }
        }
    }
}
