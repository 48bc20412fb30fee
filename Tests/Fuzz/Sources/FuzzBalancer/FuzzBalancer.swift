import KubeWatch
import NetLink
import Wire

@testable import Balancer
@testable import Layer2
@testable import Membership
@testable import Model
@testable import SWIM

/// What libFuzzer calls with each input, which is what one daemon sends another: a direct message, its gossip metadata,
/// or the owner records in the state that members exchange. Their first bytes tell them apart.
@_cdecl("LLVMFuzzerTestOneInput")
public func test(_ start: UnsafePointer<UInt8>?, _ count: Int) -> CInt {
    let bytes = Array(UnsafeBufferPointer(start: start, count: count))
    if let message = try? DirectMessage(bytes) {
        precondition(message.bytes == bytes, "it is written otherwise than it was read")
        switch message.body {
        case .ownerRecords(let bytes), .syncReply(let bytes, to: _): checkOwnerRecords(bytes)
        case .metadata(let bytes): checkMetadata(bytes)
        case .replyCheckReport(let bytes): checkReport(bytes)
        case .syncRequest, .replyCheckRequest, .offer: break
        }
    }
    checkMetadata(bytes)
    if bytes.starts(with: statePrefix) { checkOwnerRecords(Array(bytes.dropFirst(statePrefix.count))) }
    // A member without metadata gets no owner records, and its own do not count.
    guard !bytes.isEmpty else { return 0 }
    var daemon = Daemon()
    daemon.receive(bytes)
    return 0
}

/// Comes first in what the daemons add to the state.
private let statePrefix = SWIM.Member.mark + [1]

private func checkMetadata(_ bytes: [UInt8]) {
    guard let metadata = GossipMetadata(bytes) else { return }
    let written = metadata.bytes
    precondition(written.count <= 512, "metadata that are too long")
    // Addresses may be encoded longer than they came, also due to an unresponsive kube-proxy; then some are dropped.
    let isWhole = metadata.attributes.text.utf8.count <= bytes.count - 17
    precondition(
        !isWhole || GossipMetadata(written) == metadata, "metadata are written otherwise than they were read")
}

private func checkReport(_ bytes: [UInt8]) {
    guard let report = readReport(bytes) else { return }
    precondition(report.bytes.count == bytes.count, "a finding is written longer or shorter than it was read")
    precondition(readReport(report.bytes) == report, "a finding is written otherwise than it was read")
}

/// Whatever parses is encoded so that it parses to the same, in one piece or in many. Receivers end with the same owner
/// records in any order of arrival, and their digests agree.
private func checkOwnerRecords(_ bytes: [UInt8]) {
    guard let entries = read(bytes) else { return }
    for maximumBytes in [Int.max, DirectMessage.maximumRecordBytes] {
        let parts = OwnerRecords.encode(entries, maximumBytes: maximumBytes)
        precondition(parts.allSatisfy { $0.count <= maximumBytes }, "a message that is too long")
        let again = parts.compactMap(read)
        precondition(again.count == parts.count, "registers that nobody can read")
        precondition(counts(again.flatMap { $0 }) == counts(entries), "they are written otherwise than they were read")
    }
    let (first, second) = (merged(entries), merged(entries.reversed()))
    precondition(first.entries == second.entries, "it matters what is heard first")
    precondition(first.digests == second.digests, "two that know the same differ in their digests")
    var third = merged(Array(entries.prefix(entries.count / 2)))
    for (address, record) in first.all { _ = third.merge(record, for: address) }
    precondition(third.entries == first.entries, "who hears all is not told the same")
    checkDigests(third)
    for entry in entries.prefix(4) {
        let before = third[entry.address]
        third.setOwnerWithNextEpoch(of: entry.address, to: entry.record.owner)
        precondition(third[entry.address]?.owner == entry.record.owner, "what was taken is another's")
        let isLater = third[entry.address]?.epoch ?? 0 > before?.epoch ?? 0
        precondition(isLater || before?.epoch == OwnerRecord.maximumEpoch, "who takes an address does not count it up")
    }
    checkDigests(third)
}

private func readReport(_ bytes: [UInt8]) -> ReplyCheckReport? {
    var reader = ByteReader(bytes)
    return try? ReplyCheckReport(from: &reader)
}

private func read(_ bytes: [UInt8]) -> OwnerRecords.Entries? {
    var reader = ByteReader(bytes)
    return try? OwnerRecords.decode(from: &reader)
}

private func merged(_ entries: OwnerRecords.Entries) -> OwnerRecords {
    var records = OwnerRecords()
    for (address, record) in entries { _ = records.merge(record, for: address) }
    return records
}

/// How often each owner record occurs.
private func counts(_ entries: OwnerRecords.Entries) -> [IPAddress: [OwnerRecord: Int]] {
    entries.reduce(into: [:]) { counts, entry in counts[entry.address, default: [:]][entry.record, default: 0] += 1 }
}

/// The incrementally updated digests match the owner records.
private func checkDigests(_ records: OwnerRecords) {
    precondition(records.digests == merged(records.all).digests, "a digest is of something else")
}

/// pi1 with some Services, in a group with pi2, and a shell that does nothing.
private struct Daemon {
    private var balancer = Self.rested
    private var rng = PRNG(seed: 1)

    private static let rested: LoadBalancer = {
        var balancer = LoadBalancer(Settings(nodeName: "pi1", installationID: "a", instance: 1))
        var rng = PRNG(seed: 1)
        for event in beginning { _ = balancer.handle(event, at: .zero, using: &rng) }
        _ = balancer.handle(.timer, at: .zero.advanced(by: .seconds(13)), using: &rng)
        precondition(balancer.layer2.announcer.current.count == addresses.count, "it has not begun")
        return balancer
    }()

    private static let addresses = (1...3).map { "192.168.1.\(240 + $0)" }

    private static var beginning: [Balancer.Event] {
        let interface = Interface(
            index: 2, name: "eth0", macAddress: MACAddress(rawValue: 0x0200_0000_0001), isUp: true,
            addresses: Prefix("192.168.1.11/24").map { [$0] } ?? [])
        let ranges = Prefix("192.168.1.240/28").map { [$0.range] } ?? []
        var events: [Balancer.Event] = [
            .started(saved: nil, handover: nil), .links([Link(interface)]),
            .pools(Pools(pools: [Pool(name: "home", ranges: ranges)]), from: .file),
        ]
        let key = ObjectKey(namespace: "lbd-system", name: "lbd-node-pi1")
        let lease = Lease(
            metadata: ObjectMeta(key: key), addresses: "192.168.1.11/24", holderIdentity: "pi1", durationSeconds: 40)
        events.append(.change(.upserted(.lease(lease))))
        for name in ["pi1", "pi2"] {
            let node = Node(metadata: ObjectMeta(key: ObjectKey(namespace: "", name: name)))
            events.append(.change(.upserted(.node(node))))
        }
        for (number, address) in addresses.enumerated() {
            let meta = ObjectMeta(key: ObjectKey(namespace: "default", name: "s\(number)"), uid: "\(number)")
            var service = Service(metadata: meta, ports: [Service.Port(.tcp, 80)])
            service.ingress = [.ip(address)]
            let endpoint = EndpointSlice.Endpoint(nodeName: "pi1", isServing: true)
            let slice = EndpointSlice(metadata: meta, serviceName: meta.key.name, endpoints: [endpoint])
            events += [.change(.upserted(.service(service))), .change(.upserted(.endpointSlice(slice)))]
        }
        return events + [Kind.pod, .service, .endpointSlice, .node, .lease, .configMap].map { .change(.synced($0)) }
    }

    /// Whatever the daemon receives, by any path, it sends nothing that others cannot parse, and announces no address
    /// that it knows to be another node's.
    mutating func receive(_ bytes: [UInt8]) {
        let (second, third) = (Self.member("pi2", metadata), Self.member("pi3", bytes))
        for event in [
            second, third, .posted(bytes), .gossip(.merged(bytes, isJoin: false)),
            .heartbeat(.silent("pi2", for: .seconds(1))), .heartbeat(.differs("pi2")), .timer,
        ] {
            for directive in balancer.handle(event, at: .zero.advanced(by: .seconds(20)), using: &rng) {
                check(directive)
            }
            let ownership = balancer.layer2.ownership
            checkDigests(ownership.records)
            let isLost = balancer.layer2.announcer.current.keys.contains(where: ownership.isOwnedByOther)
            precondition(!isLost, "it answers for what another has")
        }
    }

    private var metadata: [UInt8] {
        GossipMetadata(instance: 2, isParticipating: true, attributes: NodeAttributes("192.168.1.12/24")).bytes
    }

    private static func member(_ name: String, _ metadata: [UInt8]) -> Balancer.Event {
        let address = SocketAddress(.v4(IPv4Address(rawValue: 0xC0A8_010C)), port: 7946)
        return .gossip(
            .changed(Member(name: name, address: address, metadata: metadata, incarnation: 1, status: .alive)))
    }

    private func check(_ directive: Balancer.Directive) {
        switch directive {
        case .post(let bytes, to: _):
            precondition((try? DirectMessage(bytes)) != nil, "a message that nobody can read")
        case .gossip(.metadata(let bytes)):
            precondition(GossipMetadata(bytes) != nil, "metadata that nobody can read")
        case .gossip(.userState(let bytes)):
            precondition(read(Array(bytes.dropFirst(statePrefix.count))) != nil, "a state that nobody can read")
        default: break
        }
    }
}
