import FoundationEssentials
import Wire

/// The gossip's data in the state folder. With it the group can form after all nodes have booted without the API
/// server.
struct SavedGossipState: Hashable {
    /// The secrets that encrypt the gossip, the newest first.
    var secrets: [[UInt8]] = []
    /// Where the members were last seen, by name.
    var peers: [String: SocketAddress] = [:]
    /// The address that this node last gave the members as its own; nil if none yet.
    var address: IPAddress?
    /// Whether speakers of MetalLB's were among the members.
    var hasSpeakers = false
    /// The hosts that use a node's name but do not belong to this cluster, with the name that each uses.
    var outsiders: [IPAddress: String] = [:]

    struct File: Codable {
        var secrets: [Data]
        var peers: [String: String]
        var address: String?
        var hasSpeakers: Bool?
        var outsiders: [String: String]?
    }

    /// The contents of its file.
    var encoded: [UInt8] {
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.sortedKeys, .prettyPrinted, .withoutEscapingSlashes]
        let others = Dictionary(outsiders.map { ($0.key.description, $0.value) }) { $1 }
        let file = File(
            secrets: secrets.map { Data($0) }, peers: peers.mapValues(\.description), address: address?.description,
            hasSpeakers: hasSpeakers ? true : nil, outsiders: others.isEmpty ? nil : others)
        return (try? encoder.encode(file)).map { Array($0) } ?? []
    }
}

extension SavedGossipState {
    /// Reads the contents of the file; nil if `bytes` are something else. Invalid entries are left out.
    init?(_ bytes: [UInt8]) {
        guard let file = try? JSONDecoder().decode(File.self, from: Data(bytes)) else { return nil }
        secrets = file.secrets.map { [UInt8]($0) }.filter { !$0.isEmpty && $0.count <= SecretRotation.maximumLength }
        peers = file.peers.compactMapValues { SocketAddress($0) }
        address = file.address.flatMap { IPAddress($0) }
        hasSpeakers = file.hasSpeakers ?? false
        for (text, name) in file.outsiders ?? [:] {
            if let address = IPAddress(text) { outsiders[address] = name }
        }
    }
}
