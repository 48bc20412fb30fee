import Testing
import Wire

@testable import ARP

/// Three nodes and twelve clients, which all use the node that was alone at first. The first node is the owner.
private struct Home {
    static let shared: IPAddress = .v4(address(4, 10))
    static let nodeMACs = [mac(0x0B), mac(0x0C), mac(0x0D)]
    static let hosts = UInt32(1)...12
    /// A closed connection, which shows that conntrack sees the address.
    static let past = Sender(.v4(address(9, 1)), isActive: false, isTranslated: true)

    var nodes = nodeMACs.map { _ in Announcer(refreshInterval: .zero) }
    var share = Share(on: 2, carriers: Set(nodeMACs))
    var now = Instant.zero
    var rng = PRNG(seed: 1)
    /// What conntrack shows on each node.
    var senders = [past]
    var cachedMACs: [MACAddress: MACAddress] = [:]
    /// Whether the clients miss all frames.
    var isAsleep = false
    var readCount = 0

    init(on carrier: Int, isRebalanced: Bool = true) {
        share.isRebalanced = isRebalanced
        for index in nodes.indices { handle(.interface(2, Self.nodeMACs[index]), by: index) }
        setShareNodes([Self.nodeMACs[carrier]])
        handle(.take(Self.shared, on: 2), by: 0)
        for host in Self.hosts { sendRequest(host) }
        pass(40)
        setShareNodes(Set(Self.nodeMACs))
    }

    static func clientMAC(_ host: UInt32) -> MACAddress { mac(0x0900 | UInt64(host)) }

    /// The hosts that are not with the share node that the hash prefers.
    var misplaced: [UInt32] {
        Self.hosts.filter { cachedMACs[Self.clientMAC($0)] != share.preferredShareNode(for: Self.clientMAC($0)) }
    }

    mutating func setShareNodes(_ carriers: Set<MACAddress>) {
        share.carriers = carriers
        for index in nodes.indices { handle(.carriers(of: Self.shared, share), by: index) }
    }

    mutating func sendRequest(_ host: UInt32, from source: IPv4Address? = nil, to node: MACAddress = .broadcast) {
        let packet = Packet(
            operation: .request, senderHardwareAddress: Self.clientMAC(host),
            senderProtocolAddress: source ?? address(9, host), targetHardwareAddress: .zero,
            targetProtocolAddress: address(4, 10))
        let frame = written(EthernetFrame(destination: node, source: Self.clientMAC(host), packet: packet))
        for index in nodes.indices { handle(.received(frame[...], on: 2), by: index) }
    }

    mutating func handle(_ event: Announcer.Event, by index: Int) {
        for directive in nodes[index].handle(event, at: now, using: &rng) {
            switch directive {
            case .send(.arp(let frame), _) where !isAsleep:
                cachedMACs[frame.destination] = frame.packet.senderHardwareAddress
            case .share(let clients):
                let bytes = ClientMessage.clients(clients).bytes(at: now)
                guard case .clients(let read)? = try? ClientMessage(bytes, at: now) else { continue }
                for other in nodes.indices where other != index { handle(.clients(read), by: other) }
            default: break
            }
        }
    }

    mutating func pass(_ seconds: Int) {
        for _ in 0..<seconds * 4 {
            now = now.advanced(by: .milliseconds(250))
            for index in nodes.indices {
                handle(.timer, by: index)
                guard let due = nodes[index].idleCheckDue, due <= now,
                    !nodes[index].beginIdleClientCheck(at: now).isEmpty
                else { continue }
                readCount += 1
                handle(.senders([Self.shared: senders]), by: index)
            }
        }
    }
}

/// Clients without a connection go to the share node that the hash prefers.
@Suite struct ShareRebalancerTests {
    private func open(from source: IPv4Address, path: Sender.Path = .direct) -> Sender {
        Sender(.v4(source), path: path, isActive: true, isTranslated: true)
    }

    @Test(arguments: [0, 1]) func idleClientsSpreadAfterTheWarmUpAndThenNothingIsDue(carrier: Int) {
        var home = Home(on: carrier)
        home.pass(29)
        #expect(Set(home.cachedMACs.values) == [Home.nodeMACs[carrier]] && home.readCount == 0)
        home.pass(20)
        #expect(home.misplaced.isEmpty && Set(home.cachedMACs.values) == Set(Home.nodeMACs))
        #expect(home.readCount == 1 && home.nodes.allSatisfy { $0.idleCheckDue == nil })
        #expect(Set(home.nodes.map { $0.hostsPerShareNode(at: home.now) }).count == 1)
    }

    @Test(arguments: [0, 1]) func aClientStaysWhileItHasAConnection(carrier: Int) {
        var home = Home(on: carrier)
        let busy = Array(home.misplaced.prefix(3))
        home.sendRequest(busy[1], from: address(8, 1))
        home.senders = [
            open(from: address(9, busy[0])), open(from: address(8, 1)),
            open(from: address(7, 1), path: .router(.v4(address(9, busy[2])))), open(from: address(6, 1), path: .local),
        ]
        home.pass(600)
        #expect(home.misplaced == busy && home.readCount < 15)
        home.senders = []
        home.pass(61)
        #expect(home.misplaced.isEmpty)
    }

    @Test func nobodyMovesWithoutEvidence() {
        let untranslated = Sender(Home.past.address, isActive: false, isTranslated: false)
        let lists = [
            [], [untranslated], [open(from: address(6, 1), path: .local)], [Home.past, open(from: address(7, 1))],
            [Home.past, open(from: address(7, 1), path: .router(.v4(address(7, 2))))],
        ]
        for senders in lists {
            var home = Home(on: 1)
            home.senders = senders
            home.pass(60)
            #expect(home.readCount > 0 && Set(home.cachedMACs.values) == [Home.nodeMACs[1]])
        }
    }

    @Test func aShareThatIsNotRebalancedCostsNothing() {
        var home = Home(on: 1, isRebalanced: false)
        #expect(home.nodes.allSatisfy { $0.idleCheckDue == nil })
        home.pass(60)
        home.handle(.senders([Home.shared: home.senders]), by: 1)
        home.pass(1)
        #expect(Set(home.cachedMACs.values) == [Home.nodeMACs[1]])
    }

    @Test func aClientThatHasJustAskedStays() throws {
        var home = Home(on: 1)
        let host = try #require(home.misplaced.first)
        home.pass(29)
        home.sendRequest(host)
        home.pass(3)
        #expect(home.misplaced == [host])
    }

    @Test func onlyItsShareNodeCanGiveAClientUp() throws {
        var home = Home(on: 1)
        home.senders = []
        home.pass(40)
        let before = home.cachedMACs
        var reports = home.nodes[0].clients(at: home.now).map { $0.idleReport(at: home.now) }
        for index in reports.indices { reports[index].belief = Home.nodeMACs[2] }
        home.handle(.clients(reports), by: 0)
        home.pass(1)
        #expect(home.cachedMACs == before)
    }

    @Test func aClientThatHasMissedItsMoveKeepsItsConnectionAndMovesLater() throws {
        var home = Home(on: 1)
        let host = try #require(home.misplaced.first)
        home.isAsleep = true
        home.pass(60)
        home.isAsleep = false
        home.senders = [open(from: address(9, host))]
        home.sendRequest(host, to: Home.nodeMACs[1])
        home.pass(20)
        home.sendRequest(host)
        #expect(home.misplaced.contains(host))
        home.senders = []
        home.pass(61)
        #expect(!home.misplaced.contains(host))
    }

    /// Release 0.3 merges a report like any other client.
    @Test func theTableTreatsAnIdleReportAsExpired() {
        let id = Client.ID(of: Home.shared, host: Home.past.address)
        let client = Client(id, at: Home.clientMAC(1), heardAt: .zero, belief: Home.nodeMACs[1], toldAt: .zero)
        var clients = ClientTable()
        clients.merge(client.idleReport(at: .zero), at: .zero)
        #expect(clients[id] == nil && !client.datedBack.isIdleReport(at: .zero))
    }
}
