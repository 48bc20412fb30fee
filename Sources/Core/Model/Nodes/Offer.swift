import Wire

/// What a node publishes while a Service asks for a share. Its words in the `NodeAttributes`:
///
/// - `share`, or `share/placement`, `share/ipvs` or `share/wifi` for a node with that problem
/// - `+dc:a6:32:00:00:01@192.168.2.11/24` for its Ethernet address in a network of the pools
package struct Offer: Hashable, Sendable {
    /// The most networks that are published: the gossip has little room.
    package static let stationLimit = 4
    private static let word = "share"
    private static let stationMark = "+"

    /// Why a node cannot be a share node.
    package enum Flaw: String, Sendable {
        /// Its kernel has the addresses that it owns.
        case placement = "placement"
        /// Its kernel replies for the addresses of all Services.
        case ipvs = "ipvs"
        /// The node has no cable.
        case wifi = "wifi"
    }

    /// nil if the node can be a share node.
    package var flaw: Flaw?
    /// Its MAC address in each network.
    package var stations: [Prefix: MACAddress] = [:]

    /// A value with these fields.
    package init(flaw: Flaw? = nil, stations: [Prefix: MACAddress] = [:]) {
        (self.flaw, self.stations) = (flaw, stations)
    }

    /// The node's Ethernet address in the narrowest network that holds `address`.
    package func station(for address: IPAddress) -> MACAddress? {
        stations.filter { $0.key.contains(address) }.max { $0.key.length < $1.key.length }?.value
    }

    var words: [String] {
        [Self.word(for: flaw)] + stations.sorted { $0.key < $1.key }.map { "\(Self.stationMark)\($1)@\($0)" }
    }

    private static func word(for flaw: Flaw?) -> String { flaw.map { "\(word)/\($0.rawValue)" } ?? word }
}

extension Offer {
    /// Parses the offer among the words of node attributes; nil if there is none, or its problem is not known here.
    package init?(among words: [Substring]) {
        flaw = words.first { $0.hasPrefix("\(Self.word)/") }.flatMap {
            Flaw(rawValue: String($0.dropFirst(Self.word.count + 1)))
        }
        guard words.contains(Self.word(for: flaw)[...]) else { return nil }
        for word in words where word.hasPrefix(Self.stationMark) {
            let parts = word.dropFirst().split(separator: "@")
            if parts.count == 2, let prefix = Prefix(parts[1]) { stations[prefix] = MACAddress(parts[0]) }
        }
    }
}
