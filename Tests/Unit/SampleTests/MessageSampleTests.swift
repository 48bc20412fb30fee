import ARP
import Foundation
import SWIM
import Testing
import Wire

@testable import Apps
@testable import Balancer
@testable import Connections
@testable import Heartbeat
@testable import Layer2
@testable import Membership
@testable import Notifications

/// The present program decodes each kind of message that the latest release sent to other nodes, and encodes it to
/// the same bytes, so that nodes can be upgraded one by one.
@Suite struct MessageSampleTests {
    /// The first bytes of the messages that were added since the last release, and so have no sample yet.
    private static let unreleasedKinds: Set<UInt8> = []

    private let release = Release.latest
    private static let now = Instant.zero.advanced(by: .seconds(3_600))

    /// A line of `messages.txt`: an encrypted datagram or TCP message that contains a message of this kind.
    private struct Sample {
        var kind: String
        var sender: String
        var bytes: [UInt8]

        var isStream: Bool { kind.hasPrefix("stream-") }
    }

    private func samples() throws -> [Sample] {
        try release.text("messages.txt").split(separator: "\n").map { line in
            let fields = line.split(separator: " ").map(String.init)
            try #require(fields.count == 3)
            let bytes = fields[2].matches(of: #/../#).compactMap { UInt8($0.output, radix: 16) }
            return Sample(kind: fields[0], sender: fields[1], bytes: bytes)
        }
    }

    private func codec() throws -> Codec {
        Codec(keyring: Keyring(Key(secret: try release.secret(), .aes256)))
    }

    /// The content of the user message with this kind.
    private func payload(_ kind: String) throws -> (sender: String, bytes: [UInt8]) {
        let sample = try #require(try samples().first { $0.kind == kind }, "no sample of \(kind)")
        let messages = try codec().decode(sample.bytes[...]).messages
        guard case .user(let bytes)? = messages.first else { throw CocoaError(.coderReadCorrupt) }
        return (sample.sender, bytes)
    }

    /// The decoders show which kinds exist: they reject all others by the first byte.
    @Test func everyKindHasASample() throws {
        var known = (UInt8.min...UInt8.max).filter { kind in
            let decoders: [() throws -> Void] = [
                { _ = try Heartbeat.Packet([kind]) }, { _ = try DirectMessage([kind]) },
                { _ = try ClientMessage([kind], at: Self.now) }, { _ = try Connections.Message([kind]) },
            ]
            return decoders.contains { decode in
                guard case .failure(let error) = Result(catching: decode) else { return true }
                return error as? WireError != .invalid(field: "kind", value: UInt64(kind))
            }
        }
        // Its decoder has the same error for all that it rejects.
        known.append(Notifications.Message.kind)
        var recorded: Set<UInt8> = []
        for sample in try samples() where !sample.isStream {
            for case .user(let bytes) in try codec().decode(sample.bytes[...]).messages {
                recorded.formUnion(bytes.prefix(1))
            }
        }
        #expect(Set(known).subtracting(recorded) == Self.unreleasedKinds)
        #expect(recorded.isSubset(of: known))
    }

    // MARK: memberlist's messages

    @Test func datagramsOpen() throws {
        let codec = try codec()
        var kinds: Set<String> = []
        for sample in try samples() where !sample.isStream {
            let datagram = try codec.decode(sample.bytes[...])
            #expect(datagram.errors.isEmpty)
            #expect(try codec.encode(datagram.messages, nonce: Array(sample.bytes[1...12])) == sample.bytes)
            for message in datagram.messages { kinds.insert(try check(message, from: sample.sender)) }
        }
        #expect(kinds == ["ping", "indirect-ping", "ack", "nack", "suspect", "alive", "dead", "user"])
    }

    @Test func streamsOpen() throws {
        let codec = try codec()
        var kinds: [String] = []
        for sample in try samples() where sample.isStream {
            var decoder = StreamDecoder(codec)
            let decoded = try decoder.append(sample.bytes)
            let message = try #require(decoded)
            #expect(try codec.encode(message, nonce: Array(sample.bytes[6...17])) == sample.bytes)
            switch message {
            case .ping(let ping): kinds.append(try check(.ping(ping), from: sample.sender))
            case .ack(let ack): kinds.append(try check(.ack(ack), from: sample.sender))
            case .pushPull(let state):
                kinds.append("state")
                #expect(Set(state.nodes.map(\.alive.node)) == Set(Release.nodes.keys))
                for node in state.nodes { _ = try check(.alive(node.alive), from: sample.sender) }
                let told = try #require(
                    Layer2.OwnerRecordExchange(nodeName: "other").recordBytesIfDifferent(inGossipState: state.userState)
                )
                #expect(Set(try registers(in: Array(told)).map(\.address.description)) == release.owned)
            case .user, .error: Issue.record("no release sends \(message)")
            }
        }
        #expect(kinds == ["ack", "ping", "state"])
    }

    private func place(of node: String) throws -> SocketAddress? {
        let number = try #require(Release.nodes[node])
        return SocketAddress("192.168.2.\(number):7946")
    }

    /// Checks the content of a message, and returns its kind.
    private func check(_ message: SWIM.Message, from sender: String) throws -> String {
        switch message {
        case .ping(let ping):
            #expect(Release.nodes[ping.node] != nil && ping.node != sender)
            #expect(try ping.sourceNode == sender && ping.source == place(of: sender))
            return "ping"
        case .indirectPing(let ping):
            #expect(try ping.target == place(of: ping.node) && ping.wantsNack)
            #expect(try ping.sourceNode == sender && ping.source == place(of: sender))
            return "indirect-ping"
        case .ack(let ack):
            #expect((1..<1_000).contains(ack.sequence))
            return "ack"
        case .nack(let sequence):
            #expect((1..<1_000).contains(sequence))
            return "nack"
        case .suspect(let suspect):
            #expect(Release.nodes[suspect.node] != nil && Release.nodes[suspect.from] != nil)
            #expect(suspect.node != suspect.from)
            return "suspect"
        case .dead(let dead):
            #expect(dead.node == "gooseberry" && Release.nodes[dead.from] != nil && !dead.isLeave)
            return "dead"
        case .alive(let alive):
            #expect(try alive.address == place(of: alive.node))
            if !GossipMetadata.isStartupPlaceholder(alive.metadata) {
                try check(metadata: alive.metadata, of: alive.node)
            }
            return "alive"
        case .user:
            return "user"
        }
    }

    private func check(metadata bytes: [UInt8], of node: String) throws {
        let (metadata, number) = (try #require(GossipMetadata(bytes)), try #require(Release.nodes[node]))
        #expect(metadata.attributes.prefixes.map(\.description).contains("192.168.2.\(number)/24"))
        #expect(metadata.attributes.isPreferred == (node == "gooseberry"))
        #expect(metadata.bytes == bytes)
    }

    // MARK: lbd's own messages

    private func registers(in bytes: [UInt8]) throws -> OwnerRecords.Entries {
        var reader = ByteReader(bytes)
        let entries = try OwnerRecords.decode(from: &reader)
        #expect(Set(entries.map(\.record.owner)) == ["gooseberry"])
        #expect(OwnerRecords.encode(entries, maximumBytes: .max) == [bytes])
        return entries
    }

    private func direct(_ kind: String) throws -> DirectMessage {
        let (sender, bytes) = try payload(kind)
        let message = try DirectMessage(bytes)
        #expect(message.sender == sender && message.bytes == bytes)
        return message
    }

    private func heartbeat(_ kind: String) throws -> Heartbeat.Packet.Body {
        let (sender, bytes) = try payload(kind)
        let packet = try Heartbeat.Packet(bytes)
        #expect(packet.sender == sender && packet.counter < 100_000 && packet.bytes == bytes)
        return packet.body
    }

    @Test func directMessagesOpen() throws {
        for kind in ["registers", "answer", "wanted", "metadata", "finding", "doubted"] {
            let message = try direct(kind)
            switch message.body {
            case .ownerRecords(let bytes):
                #expect(kind == "registers")
                #expect(try release.owned.isSuperset(of: registers(in: bytes).map(\.address.description)))
            case .syncReply(let bytes, to: _):
                #expect(kind == "answer")
                #expect(Set(try registers(in: bytes).map(\.address.description)) == release.owned)
            case .syncRequest:
                #expect(kind == "wanted")
            case .metadata(let bytes):
                #expect(kind == "metadata")
                try check(metadata: bytes, of: message.sender)
            case .replyCheckReport(let bytes):
                var reader = ByteReader(bytes)
                let finding = try Layer2.ReplyCheckReport(from: &reader)
                #expect(kind == "finding" && release.owned.contains(finding.address.description))
                #expect(finding.receivesReplies && finding.macAddresses.map(\.description) == ["02:00:c0:a8:02:0b"])
                #expect(finding.bytes == bytes)
            case .replyCheckRequest(let address):
                #expect(kind == "doubted" && release.owned.contains(address.description))
            case .offer: Issue.record("the sample of \(kind) is an offer")
            }
        }
    }

    @Test func heartbeatsOpen() throws {
        guard case .beat(let beat) = try heartbeat("beat"),
            case .inquiry(_, let missed) = try heartbeat("inquiry"),
            case .finding(_, let reported, let silence) = try heartbeat("inquiry-finding"),
            case .syncReply(let bytes, to: _) = try direct("answer").body
        else { throw CocoaError(.coderReadCorrupt) }
        #expect(Set(Release.nodes.keys).isSuperset(of: [missed, reported]) && silence < 60_000)
        // Nodes that compute different digests would ask each other for their registers for ever.
        var known = OwnerRecords()
        for entry in try registers(in: bytes) { _ = known.merge(entry.record, for: entry.address) }
        let digest = try #require(known.digests["gooseberry"])
        // A shared address counts twice: its owner also carries some of its clients.
        let count = release.owned.count + 1
        #expect(beat == HeartbeatPayload(claimCount: UInt32(count), digest: digest, intervalMilliseconds: 80))
    }

    @Test func heartbeatsOfANodeWithoutAddressesOpen() throws {
        guard case .beat(let beat) = try heartbeat("steady-beat") else {
            throw CocoaError(.coderReadCorrupt)
        }
        #expect(beat.isSteady && beat.claimCount == 0)
        #expect(beat.intervalMilliseconds < 1_000)
    }

    @Test(arguments: ["list", "next", "page", "redirect", "expire", "done", "end", "hold"])
    func handoverMessagesOpen(type: String) throws {
        let (sender, bytes) = try payload("handover-\(type)")
        let message = try Connections.Message(bytes)
        #expect(message.sender == sender && message.bytes == bytes)
        #expect("\(message.body)".hasPrefix(type))
        switch message.body {
        case .list(let range): #expect(release.owned.contains(range.lowerBound.description))
        case .next(let page): #expect(page == 1)
        case .page(let connections, _, _), .expire(let connections):
            let paths = connections.map { "\($0.client.address) \($0.destination) \($0.peer.address)" }
            #expect(Set(paths) == ["192.168.2.50 192.168.2.130:80 10.77.0.11"])
        case .redirect(let connections):
            #expect(Set(connections.map { "\($0.client.address) \($0.server.port)" }) == ["10.77.0.11 8080"])
        case .done, .end, .busy, .hold, .check, .unknown: break
        }
    }

    @Test func theCheckBeforeAnOptionalMoveOpens() throws {
        let payloads = try ["handover-check", "handover-unknown"].map { try payload($0).bytes }
        let messages = try payloads.map { try Connections.Message($0) }
        #expect(messages.map(\.bytes) == payloads)
        guard case .check(let connections) = messages[0].body else { throw CocoaError(.coderReadCorrupt) }
        #expect(connections.map { "\($0.server)" } == ["10.244.11.2:8080"])
        #expect(messages[1].body == .unknown && messages[1].sender == "gooseberry")
    }

    @Test func theOfferOfAnAddressOpens() throws {
        let message = try direct("offer")
        guard case .offer(let address, to: let node) = message.body else { throw CocoaError(.coderReadCorrupt) }
        #expect(address.description == "192.168.2.130")
        #expect(Release.nodes[node] != nil && node != message.sender)
    }

    @Test(arguments: ["claim", "sending", "sent"])
    func notificationMessagesOpen(type: String) throws {
        let (sender, bytes) = try payload("notification-\(type)")
        let message = try Notifications.Message(bytes)
        #expect(message.sender == sender && message.bytes == bytes)
        let bodies: [String: Notifications.Message.Body] = ["claim": .claim, "sending": .sending, "sent": .sent]
        #expect(message.body == bodies[type])
        let key = stableHash(Array("node/raspberry".utf8))
        let hasOutage = message.entries.contains { $0.key == key && $0.isOpen }
        #expect(hasOutage == (type == "sent"))
    }

    @Test func theReportOfAnIncidentOpens() throws {
        let (sender, bytes) = try payload("incidents")
        let report = try IncidentReport(bytes)
        #expect(report.sender == sender && report.bytes == bytes)
        #expect(report.entries.map(\.id) == ["pods/default/first", "pods/default/second", "pods/default/web"])
    }

    @Test func clientMessagesOpen() throws {
        #expect(try payload("clients-wanted").bytes == ClientMessage.wanted.bytes(at: Self.now))
        let bytes = try payload("clients").bytes
        let message = try ClientMessage(bytes, at: Self.now)
        guard case .clients(let clients) = message, !clients.isEmpty else { throw CocoaError(.coderReadCorrupt) }
        // The router asks for the address that it has leased, and for the one to which it forwards a port.
        let expected = [
            "192.168.2.50 02:00:c0:a8:02:32 192.168.2.130 02:00:c0:a8:02:0b",
            "192.168.2.1 02:01:c0:a8:02:01 192.168.2.60 02:00:c0:a8:02:0b",
            "192.168.2.1 02:01:c0:a8:02:01 192.168.2.130 02:00:c0:a8:02:0b",
        ]
        for client in clients {
            #expect(
                expected.contains("\(client.id.host) \(client.hardwareAddress) \(client.id.address) \(client.belief)"))
        }
        #expect(message.bytes(at: Self.now) == bytes)
    }
}
