import FoundationEssentials
import Wire

/// The record of a forward: how it may be requested, and what became of the last request. The Lease `lbd-forwards` has
/// these as JSON.
struct Entry: Hashable, Codable, Sendable {
    /// In the order in which they are tried.
    enum Method: String, Codable, CaseIterable {
        case pcp = "PCP"
        case natPMP = "NAT-PMP"
        case upnp = "UPnP"
    }

    /// The requests that an entry covers.
    struct Scope: Hashable, Sendable {
        var methods: [Method] = []
        var isPermanent = false
    }

    /// Leaves room for forwards that are being removed.
    static let limit = 2 * Wishes.limit
    /// The problem of a new entry.
    static let unasked = "its node has not asked the router yet"

    var forward: Forward
    /// The node that has asked.
    var node: String
    /// The protocols by which it may have been requested. Each is recorded first, since the reply may be lost.
    var asked: [Method]?
    /// How it was granted. This stays if a renewal fails, since the router may still have the forward.
    var method: Method?
    /// Whether it may have been requested without a lifetime.
    var isPermanent = false
    /// The granted lifetime, if that is longer than requested.
    var lifetimeSeconds: UInt32?
    /// nil unless the last request was granted.
    var externalAddress: IPAddress?
    /// The text of a `Refusal`.
    var problem: String?
    /// True once an attempt to remove it has failed.
    var isClosing: Bool?
    /// The name in which a DHCP server has leased the address.
    var lease: String?

    var address: IPAddress { forward.target.address }

    var scope: Scope {
        Scope(methods: Method.allCases.filter { $0 == method || asked?.contains($0) == true }, isPermanent: isPermanent)
    }

    /// Whether the router may have the forward. Otherwise the entry only keeps the external port for its Service.
    var mayExist: Bool { method != nil || asked?.isEmpty == false }

    /// Whether the last request may have been granted without lbd's knowledge.
    var isUnanswered: Bool { problem == Self.unasked || problem == Refusal.silent.text(for: forward) }

    /// How long the router keeps the forward after the last request; nil if it is unlimited.
    var lifetime: Duration? { isPermanent ? nil : .seconds(lifetimeSeconds ?? Forward.lifetimeSeconds) }

    /// An entry for a forward that the router does not have.
    static func blank(_ forward: Forward, node: String) -> Entry {
        Entry(forward: forward, node: node, problem: unasked)
    }

    /// The entries in `text`; none if it is malformed, since the next renewal restores them.
    static func decode(_ text: String?) -> [Entry] {
        guard let text, let entries = try? JSONDecoder().decode([Entry].self, from: Data(text.utf8)) else { return [] }
        // To a router, port 0 means all ports.
        return entries.prefix(2 * limit).filter { $0.forward.externalPort > 0 && $0.forward.target.port > 0 }
    }

    static func encode(_ entries: [Entry]) -> String {
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
        return String(decoding: (try? encoder.encode(entries)) ?? Data(), as: UTF8.self)
    }
}
