import Heartbeat
import Wire

@testable import Balancer
@testable import Layer2
@testable import Membership
@testable import SWIM

/// Events that the daemon under test receives from the other daemons.
enum Group {
    /// A gossip update about a member. Pass nil as the participation flag for a MetalLB speaker, which has no metadata.
    static func member(
        _ name: String, _ status: SWIM.Member.Status = .alive, isParticipating takesPart: Bool? = true,
        instance: UInt64 = 7,
        incarnation: UInt32 = 1, attributes presence: String = "192.168.1.12/24"
    ) -> Balancer.Event {
        let metadata = takesPart.map { takesPart in
            GossipMetadata(instance: instance, isParticipating: takesPart, attributes: NodeAttributes(presence)).bytes
        }
        let address = SocketAddress(.v4(IPv4Address(rawValue: 0xC0A8_010C)), port: 7946)
        return .gossip(
            .changed(
                SWIM.Member(
                    name: name, address: address, metadata: metadata ?? [], incarnation: incarnation, status: status)))
    }

    /// The node `owner` claims these addresses, in reply to the sync request with the given ID if there is one.
    static func claims(
        _ addresses: [IPAddress], by owner: String, epoch: UInt64 = 1, replyingTo question: UInt32? = nil
    ) -> Balancer.Event {
        let entries = addresses.map { (address: $0, record: OwnerRecord(epoch: epoch, owner: owner)) }
        let parts = OwnerRecords.encode(entries, maximumBytes: .max)
        let bytes = parts.first ?? []
        return .posted(
            DirectMessage(sender: owner, question.map { .syncReply(bytes, to: $0) } ?? .ownerRecords(bytes)).bytes)
    }

    /// A direct message from the node `name`: its network is back.
    static func returned(_ name: String, instance: UInt64 = 7, sequence: UInt32) -> Balancer.Event {
        var metadata = GossipMetadata(
            instance: instance, isParticipating: true, attributes: NodeAttributes("192.168.1.12/24"))
        metadata.sequence = sequence
        return .posted(DirectMessage(sender: name, .metadata(metadata.bytes)).bytes)
    }

    /// A direct message from the node `sender`: no Service has this address any more.
    static func freed(_ address: IPAddress, by sender: String, epoch: UInt64) -> Balancer.Event {
        let register = OwnerRecord(epoch: epoch, owner: OwnerRecord.noOwner)
        let parts = OwnerRecords.encode([(address: address, record: register)], maximumBytes: .max)
        return .posted(DirectMessage(sender: sender, .ownerRecords(parts.first ?? [])).bytes)
    }

    /// The daemon of the node `sender` requests all owner records.
    static func syncRequest(from sender: String, id question: UInt32 = 5) -> Balancer.Event {
        .posted(DirectMessage(sender: sender, .syncRequest(id: question)).bytes)
    }

    /// A direct message from the node `name`: its daemon is leaving.
    static func leaving(_ name: String, instance: UInt64 = 7) -> Balancer.Event {
        var metadata = GossipMetadata(
            instance: instance, isParticipating: false, attributes: NodeAttributes("192.168.1.12/24"))
        metadata.sequence = 9
        return .posted(DirectMessage(sender: name, .metadata(metadata.bytes)).bytes)
    }
}

extension Rig {
    /// The direct messages that were sent.
    var posted: [(message: DirectMessage, to: Audience)] {
        directives.compactMap { directive in
            guard case .post(let bytes, to: let audience) = directive, let message = try? DirectMessage(bytes) else {
                return nil
            }
            return (message, audience)
        }
    }

    /// The owner records that were sent to `audience`.
    func ownerRecordsSent(to audience: Audience) -> [IPAddress: OwnerRecord] {
        let entries = posted.flatMap { message, to -> OwnerRecords.Entries in
            guard to == audience else { return [] }
            switch message.body {
            case .ownerRecords(let bytes), .syncReply(let bytes, to: _):
                var reader = ByteReader(bytes)
                return (try? OwnerRecords.decode(from: &reader)) ?? []
            case .syncRequest, .metadata, .replyCheckReport, .replyCheckRequest, .offer: return []
            }
        }
        return Dictionary(entries.map { ($0.address, $0.record) }) { $1 }
    }

    /// The ID of the node's latest sync request, which a reply has to repeat.
    var syncRequestID: UInt32 { node.layer2.ownership.sync.requestID }

    /// The number of sync requests that were sent to `audience`.
    func syncRequestCount(to audience: Audience) -> Int {
        posted.count { message, to in
            guard to == audience, case .syncRequest = message.body else { return false }
            return true
        }
    }

    /// The addresses that the node announces.
    var announcedAddresses: Set<IPAddress> { Set(node.layer2.announcer.current.keys) }
}
