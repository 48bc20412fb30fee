import TestClock
import Testing
import Wire

@testable import DHCP

/// A client, its time, and a server that answers as the test says.
private struct Talk: Clocked {
    var client = Client()
    var now = Instant(nanoseconds: 1_000_000_000_000)
    var wakeAt: Instant?
    private var rng = PRNG(seed: 1)
    var sent: [Frame] = []
    var reports: [Client.Report] = []
    var query: [UInt8] = []

    static let place = Place(
        interfaceIndex: 2, hardwareAddress: own, addresses: [IPv4Address(rawValue: 0xC0A8_020B)])
    static let identity = Identity(digest: (0..<32).map { UInt8($0) }, hostName: "pihole")
    static let first = IPv4Address(rawValue: 0xC0A8_0282)
    static let second = IPv4Address(rawValue: 0xC0A8_0283)

    init() { handle(.use(Self.place)) }

    mutating func handle(_ event: Client.Event) {
        for directive in client.handle(event, at: now, using: &rng) {
            switch directive {
            case .send(let frame, on: 2): sent.append(frame)
            case .send: Issue.record("sent on another interface")
            case .ask(let asked, of: _): query = asked.bytes
            case .wake(at: let instant): wakeAt = instant
            case .report(let report): reports.append(report)
            }
        }
    }

    mutating func pass(_ duration: Duration) { pass(duration) { $0.handle(.timer) } }

    /// Lets time pass until the next question, for an hour at most.
    mutating func passUntilSent() {
        let count = sent.count
        for _ in 0..<7_200 where sent.count == count { pass(.milliseconds(500)) }
    }

    /// The kinds of what was sent since the last call.
    mutating func takeKinds() -> [Message.Kind] {
        defer { sent = [] }
        return sent.compactMap(\.message.kind)
    }

    /// The server 192.168.2.`server` answers the last question, or an earlier one.
    mutating func answer(
        _ kind: Message.Kind, _ address: IPv4Address = first, seconds: UInt32 = 3_600, by identifier: UInt8 = 1,
        to earlier: Frame? = nil
    ) throws {
        let question = try #require((earlier ?? sent.last)?.message)
        let options = [
            Option(.messageType, [kind.rawValue]), Option(.serverIdentifier, [192, 168, 2, identifier]),
            Option(.leaseTime, withUnsafeBytes(of: seconds.bigEndian) { Array($0) }),
        ]
        let frame = Frame(
            destination: .broadcast, source: MACAddress(rawValue: 0x0200_C0A8_0201), sourceAddress: server,
            destinationAddress: everybody, sourcePort: 67, destinationPort: 68,
            message: Message(
                operation: .reply, transactionID: question.transactionID, isBroadcast: true,
                yourAddress: kind == .nak ? .unspecified : address,
                clientHardwareAddress: question.clientHardwareAddress, options: options))
        handle(.received(written(frame)[...], on: 2))
    }

    /// A client that has `first`.
    static func bound(seconds: UInt32 = 3_600) throws -> Talk {
        var talk = Talk()
        talk.handle(.lease(identity, of: nil))
        try talk.answer(.offer)
        try talk.answer(.ack, seconds: seconds)
        #expect(talk.takeKinds() == [.discover, .request])
        #expect(talk.takeGranted() == [first])
        return talk
    }

    /// The addresses that were reported since the last call.
    mutating func takeGranted() -> [IPv4Address] {
        defer { reports = [] }
        return reports.compactMap { if case .granted(_, let address, _, _) = $0 { address } else { nil } }
    }
}

@Suite struct ClientTests {
    /// RFC 4361 section 6.1, RFC 6355.
    @Test func theIdentityFollowsFromTheDigest() {
        let identity = Talk.identity
        #expect(identity.clientIdentifier == [255, 16, 17, 18, 19, 0, 4] + (0..<16).map { UInt8($0) })
        #expect(identity.hardwareAddress.description == "16:15:16:17:18:19")
    }

    /// Answers as dnsmasq has them: another device, an earlier lease of this client, no such name; and one cut short.
    @Test(arguments: [
        ("8580 0001 0001", "c00c 0001 0001 00000000 0004 c0a80205", true),
        ("8580 0001 0001", "c00c 0001 0001 00000000 0004 c0a80282", false), ("8183 0001 0000", "", false),
        ("8580 0001 0001", "c00c 0001 0001 00000000 0004 c0a8", false),
    ])
    func aNameThatAnotherDeviceHasIsNotAskedFor(head: String, records: String, isTaken: Bool) throws {
        var (talk, identity) = (Talk(), Talk.identity)
        identity.checksName = true
        talk.handle(.lease(identity, of: nil))
        try talk.answer(.offer)
        let question = "06 7069686f6c65 00 0001 0001"
        #expect(Array(talk.query.dropFirst(2)) == bytes("0100 0001 0000 0000 0000 \(question)"))
        #expect(talk.takeKinds() == [.discover])
        talk.handle(.nameAnswer(talk.query.prefix(2) + bytes("\(head) 0000 0000 \(question) \(records)")))
        talk.pass(.seconds(1))
        #expect(talk.takeKinds() == (isTaken ? [] : [.request]))
        #expect(talk.reports == (isTaken ? [.nameTaken(identity)] : []))
    }

    @Test func aRequestIsLaidOutAsInTheRFC() throws {
        var talk = Talk()
        talk.handle(.lease(Talk.identity, of: nil))
        try talk.answer(.offer)
        let request = try #require(talk.sent.last)
        let transaction = withUnsafeBytes(of: request.message.transactionID.bigEndian) { Array($0) }
        let head =
            bytes("01 01 06 00") + transaction + bytes("0000 8000 00000000 00000000 00000000 00000000 161516171819")
        let options =
            "63825363 350103 3d17 ff10111213 0004 000102030405060708090a0b0c0d0e0f 3204c0a80282 3604c0a80201 "
            + "0c06 7069686f6c65 3704 0103333a ff"
        let message = Array(written(request).dropFirst(42))
        #expect(Array(message.prefix(34)) == head)
        #expect(Array(message.dropFirst(236).prefix(bytes(options).count)) == bytes(options))
        #expect(request.destination == .broadcast && request.source == own)
    }

    /// The node that asks is not the one that announces the address: it must receive the replies.
    @Test func aLeaseIsRenewedByBroadcast() throws {
        var talk = try Talk.bound()
        talk.pass(.seconds(1_600))
        #expect(talk.sent.isEmpty)
        talk.passUntilSent()
        let request = try #require(talk.sent.last?.message)
        #expect(request.kind == .request && request.isBroadcast && request.clientAddress == .unspecified)
        #expect(request[.requestedAddress] == [192, 168, 2, 130] && request[.serverIdentifier] == nil)
        try talk.answer(.ack)
        #expect(talk.takeGranted() == [Talk.first])
        talk.pass(.seconds(1_600))
        #expect(talk.takeKinds() == [.request])
    }

    @Test func anotherNodeGoesOnWithTheSameAddress() throws {
        var talk = Talk()
        talk.handle(.lease(Talk.identity, of: Talk.first))
        #expect(talk.sent.last?.message[.requestedAddress] == [192, 168, 2, 130])
        try talk.answer(.ack)
        #expect(talk.takeKinds() == [.request] && talk.takeGranted() == [Talk.first])
    }

    /// A router that was restarted without its leases says nothing to what it does not know.
    @Test func aServerThatForgotTheLeaseIsAskedAnew() throws {
        var talk = Talk()
        talk.handle(.lease(Talk.identity, of: Talk.first))
        talk.pass(.seconds(32))
        let kinds = talk.sent.compactMap(\.message.kind)
        #expect(kinds == [.request, .request, .request, .discover])
        #expect(talk.sent.last?.message[.requestedAddress] == [192, 168, 2, 130])
        try talk.answer(.offer)
        try talk.answer(.ack)
        #expect(talk.takeGranted() == [Talk.first])
    }

    @Test func aRefusalLeadsToAnotherAddress() throws {
        var talk = try Talk.bound()
        talk.passUntilSent()
        try talk.answer(.nak)
        #expect(talk.reports == [.refused(Talk.identity)])
        #expect(talk.sent.compactMap(\.message.kind) == [.request, .discover])
        try talk.answer(.offer, Talk.second)
        // An offer of the old address would be better.
        #expect(talk.sent.count == 2)
        talk.pass(.seconds(1))
        try talk.answer(.ack, Talk.second)
        #expect(talk.takeGranted() == [Talk.second])
    }

    /// As dnsmasq does it: one offer every 3 s. The last client gets none, because the range is full.
    @Test func aLeaseIsUnansweredOnlyOnceTheOffersForOthersHaveEnded() throws {
        var talk = Talk()
        let identities: [Identity] = (1...7).map { Identity(digest: Array(repeating: $0, count: 32), hostName: "") }
        for identity in identities { talk.handle(.lease(identity, of: nil)) }
        talk.pass(.milliseconds(500))
        for (index, question) in talk.sent.prefix(6).enumerated() {
            let address = IPv4Address(rawValue: Talk.first.rawValue + UInt32(index))
            talk.pass(.seconds(3))
            try talk.answer(.offer, address, to: question)
            try talk.answer(.ack, address, to: question)
        }
        #expect(talk.reports.count == 6 && talk.takeGranted().count == 6)
        talk.pass(.seconds(60))
        #expect(talk.reports == [.unanswered(identities[6])])
    }

    /// Off for days: the client asks at most once a minute, and has its lease as soon as the router is back.
    @Test func aRouterThatIsOffIsAskedAgainAndAgain() throws {
        var talk = try Talk.bound()
        talk.pass(.seconds(86_400))
        #expect((1_000...2_000).contains(talk.sent.count))
        #expect(talk.reports == [.unanswered(Talk.identity)])
        talk.pass(.seconds(66))
        try talk.answer(.offer)
        try talk.answer(.ack)
        #expect(talk.takeGranted() == [Talk.first])
    }

    /// Some switches drop a request that names another MAC address than the frame's.
    @Test func withoutAnAnswerItAsksInTheNodesName() throws {
        var talk = Talk()
        talk.handle(.lease(Talk.identity, of: nil))
        talk.pass(.seconds(15))
        let names = talk.sent.map(\.message.clientHardwareAddress)
        #expect(names == [Talk.identity.hardwareAddress, Talk.identity.hardwareAddress, own])
        try talk.answer(.offer)
        try talk.answer(.ack)
        guard case .granted(_, Talk.first, _, isInOwnName: false)? = talk.reports.last else {
            Issue.record("\(talk.reports)")
            return
        }
    }

    /// odhcpd, OpenWrt's server, goes by the MAC address where it does not know the client: it offers the node's
    /// own address, and ends the node's lease.
    @Test func aQuestionInTheNodesNameLeavesItsLease() throws {
        var talk = Talk()
        talk.handle(.lease(Talk.identity, of: nil))
        talk.pass(.seconds(15))
        _ = talk.takeKinds()
        talk.pass(.seconds(17))
        let nodes = IPv4Address(rawValue: 0xC0A8_020B)
        try talk.answer(.offer, nodes)
        let request = try #require(talk.sent.last?.message)
        #expect(request.kind == .request && request.clientHardwareAddress == own)
        #expect(request[.requestedAddress] == [192, 168, 2, 11] && request[.serverIdentifier] == [192, 168, 2, 1])
        // The node keeps its name too.
        #expect(request[.hostName] == nil)
        try talk.answer(.ack, nodes)
        #expect(talk.takeGranted() == [])
        talk.sent = []
        talk.pass(.seconds(600))
        #expect(Set(talk.sent.map(\.message.clientHardwareAddress)) == [Talk.identity.hardwareAddress])
    }

    /// BusyBox's server looks for two seconds whether an address is free, for one client after the other.
    @Test func aSlowServersAnswerCounts() throws {
        var talk = Talk()
        talk.handle(.lease(Talk.identity, of: nil))
        let question = talk.sent[0]
        talk.pass(.seconds(15))
        #expect(talk.sent.last?.message.clientHardwareAddress == own)
        try talk.answer(.offer, to: question)
        #expect(talk.sent.last?.message.kind == .request)
        #expect(talk.sent.last?.message.clientHardwareAddress == Talk.identity.hardwareAddress)
        try talk.answer(.ack)
        #expect(
            talk.reports.last.map { if case .granted(_, Talk.first, _, isInOwnName: true) = $0 { true } else { false } }
                == true)
    }

    /// Nothing on the way drops what names another MAC address, so nobody needs the node's.
    @Test func aServerThatAnswersIsNotAskedInTheNodesName() throws {
        var talk = try Talk.bound()
        talk.handle(.lease(Identity(digest: [UInt8](repeating: 7, count: 32), hostName: "web"), of: nil))
        talk.pass(.seconds(600))
        #expect(!talk.sent.map(\.message.clientHardwareAddress).contains(own))
    }

    /// It goes by the MAC address, and has no lease of the node itself.
    @Test func noTwoClientsGetOneAddress() throws {
        var talk = Talk()
        let second = Identity(digest: [UInt8](repeating: 7, count: 32), hostName: "web")
        talk.handle(.lease(Talk.identity, of: nil))
        talk.handle(.lease(second, of: nil))
        talk.pass(.seconds(15))
        let questions = talk.sent.filter { $0.message.clientHardwareAddress == own }
        #expect(questions.count == 2)
        try talk.answer(.offer, to: questions[0])
        try talk.answer(.ack)
        try talk.answer(.offer, to: questions[1])
        try talk.answer(.ack)
        #expect(talk.takeGranted() == [Talk.first])
    }

    @Test func aLeaseOfNoTimeIsRenewedOnceAMinute() throws {
        var talk = try Talk.bound(seconds: 0)
        for _ in 0..<10 {
            talk.pass(.seconds(59))
            #expect(talk.sent.isEmpty)
            talk.pass(.seconds(1))
            #expect(talk.sent.count == 1)
            try talk.answer(.ack, seconds: 0)
            talk.sent = []
        }
    }

    /// A second server knows nothing of the lease, and says so (RFC 2131 section 4.4.5: until T2 the first counts).
    @Test func anotherServersRefusalDoesNotCount() throws {
        var talk = try Talk.bound()
        talk.passUntilSent()
        try talk.answer(.nak, by: 2)
        #expect(talk.takeKinds() == [.request])
        // The first server is gone.
        talk.pass(.seconds(1_550))
        try talk.answer(.nak, by: 2)
        #expect(talk.takeKinds().drop { $0 == .request } == [.discover])
    }

    /// The next leader does not know which server gave the address.
    @Test func aRefusalCountsIfNoServerAgrees() throws {
        var talk = Talk()
        talk.handle(.lease(Talk.identity, of: Talk.first))
        try talk.answer(.nak, by: 2)
        #expect(talk.sent.count == 1)
        try talk.answer(.ack)
        #expect(talk.takeKinds() == [.request] && talk.takeGranted() == [Talk.first])
        talk = Talk()
        talk.handle(.lease(Talk.identity, of: Talk.first))
        try talk.answer(.nak, by: 2)
        talk.pass(.seconds(5))
        #expect(talk.takeKinds() == [.request, .discover])
    }

    @Test func anotherServersRefusalOfAnOfferDoesNotCount() throws {
        var talk = Talk()
        talk.handle(.lease(Talk.identity, of: nil))
        try talk.answer(.offer)
        try talk.answer(.nak, by: 2)
        try talk.answer(.ack)
        #expect(talk.takeGranted() == [Talk.first])
    }

    @Test func anAddressThatAnotherHostHasIsDeclined() throws {
        var talk = try Talk.bound()
        talk.handle(.decline(Talk.identity))
        let decline = try #require(talk.sent.last?.message)
        #expect(decline.kind == .decline && decline[.requestedAddress] == [192, 168, 2, 130])
        #expect(decline[.serverIdentifier] == [192, 168, 2, 1])
        talk.pass(.seconds(9))
        #expect(talk.takeKinds() == [.decline])
        talk.pass(.seconds(2))
        #expect(talk.sent.last?.message.kind == .discover && talk.sent.last?.message[.requestedAddress] == nil)
    }

    @Test func anAddressThatNobodyNeedsIsGivenBack() throws {
        var talk = try Talk.bound()
        talk.handle(.release(Talk.identity))
        let release = try #require(talk.sent.last)
        #expect(release.message.kind == .release && release.message.clientAddress == Talk.first)
        #expect(release.destinationAddress == server && release.destination.description == "02:00:c0:a8:02:01")
        #expect(!release.message.isBroadcast && release.message[.requestedAddress] == nil)
        talk.pass(.seconds(86_400))
        #expect(talk.takeKinds() == [.release] && talk.client.isIdle)
    }

    /// An earlier leader got it, so the server is not known.
    @Test(arguments: [true, false])
    func anotherNodesLeaseIsGivenBack(isAnswered: Bool) throws {
        var talk = Talk()
        talk.handle(.lease(Talk.identity, of: Talk.first))
        talk.handle(.release(Talk.identity))
        if isAnswered { try talk.answer(.ack) }
        talk.pass(.seconds(600))
        #expect(talk.takeKinds() == (isAnswered ? [.request, .release] : [.request, .request, .request, .request]))
        #expect(talk.reports.isEmpty && talk.client.isIdle)
    }

    @Test func aLeaseThatIsNeededAgainIsNotGivenBack() throws {
        var talk = Talk()
        talk.handle(.lease(Talk.identity, of: Talk.first))
        talk.handle(.release(Talk.identity))
        talk.handle(.lease(Talk.identity, of: Talk.first))
        talk.passUntilSent()
        try talk.answer(.ack)
        #expect(talk.takeKinds() == [.request, .request] && talk.takeGranted() == [Talk.first])
    }

    @Test(arguments: [UInt32(30), 60, 120])
    func aShortLeaseSurvivesLostRequests(seconds: UInt32) throws {
        var talk = try Talk.bound(seconds: seconds)
        talk.pass(.seconds(seconds - 1))
        #expect((3...12).contains(talk.sent.count) && talk.takeKinds().allSatisfy { $0 == .request })
    }

    /// dnsmasq without `dhcp-authoritative` ignores a request of a client that it does not know, unless it is named.
    @Test func aSilentServerIsNamed() throws {
        var talk = try Talk.bound()
        talk.handle(.verify(Talk.identity))
        talk.pass(.seconds(1))
        talk.passUntilSent()
        #expect(talk.sent.map(\.message.serverIdentifier) == [nil, server])
        #expect(talk.sent.allSatisfy { $0.message[.requestedAddress] == Talk.first.option })
    }

    /// The server has lost its leases, and the address answers its ping.
    @Test(arguments: [Message.Kind.ack, .nak])
    func theAddressIsRequestedBeforeAnotherIsTaken(answer: Message.Kind) throws {
        var talk = Talk()
        talk.handle(.lease(Talk.identity, of: Talk.first))
        for _ in 0..<3 { talk.passUntilSent() }
        try talk.answer(.offer, Talk.second)
        talk.passUntilSent()
        let request = try #require(talk.sent.last?.message)
        #expect(request[.requestedAddress] == Talk.first.option && request.serverIdentifier == server)
        try talk.answer(answer)
        if answer == .nak {
            #expect(talk.reports == [.refused(Talk.identity)])
            #expect(talk.sent.last?.message[.requestedAddress] == Talk.second.option)
            try talk.answer(.ack, Talk.second)
        }
        #expect(talk.takeGranted() == [answer == .ack ? Talk.first : Talk.second])
    }

    /// The server may have reserved the other address for this client, and would give the old one if it were named.
    @Test func aRefusedAddressIsNotRequestedAgain() throws {
        var talk = try Talk.bound()
        talk.passUntilSent()
        try talk.answer(.nak)
        try talk.answer(.offer, Talk.second)
        talk.passUntilSent()
        #expect(talk.sent.last?.message[.requestedAddress] == Talk.second.option)
    }

    @Test func aLinkThatFlapsMakesNoStorm() throws {
        var talk = try Talk.bound()
        for _ in 0..<200 {
            talk.handle(.use(nil))
            talk.handle(.use(Talk.place))
            talk.pass(.milliseconds(100))
            if !talk.sent.isEmpty { try talk.answer(.ack) }
        }
        #expect((4...5).contains(talk.sent.count))
    }

    @Test func aLongNameIsCutAndStaysUnique() {
        let name = String(repeating: "a", count: 63)
        let long = [1, 2].map { Identity(digest: [UInt8](repeating: $0, count: 32), hostName: name + "-b") }
        #expect(long.map(\.hostName) == ["01010101", "02020202"].map { String(name.prefix(54)) + "-" + $0 })
        let short = Identity(digest: [UInt8](repeating: 1, count: 32), hostName: name)
        #expect(short.hostName == name && short.clientIdentifier == long[0].clientIdentifier)
    }

    /// The leases stay with the server.
    @Test func aNodeThatLeadsNoMoreAsksNothing() throws {
        var talk = try Talk.bound()
        talk.handle(.forgetAll)
        talk.pass(.seconds(86_400))
        #expect(talk.sent.isEmpty)
    }

    @Test func manyLeasesAreNoBurst() {
        var talk = Talk()
        for number in 0..<50 {
            let identity = Identity(digest: [UInt8](repeating: UInt8(number), count: 32), hostName: "s\(number)")
            talk.handle(.lease(identity, of: nil))
        }
        talk.pass(.milliseconds(100))
        #expect((4...7).contains(talk.sent.count))
        talk.pass(.milliseconds(900))
        #expect(Set(talk.sent.map(\.message.clientHardwareAddress)).count == 50)
    }

    @Test func withoutANetworkItWaits() {
        var talk = Talk()
        talk.handle(.use(nil))
        talk.handle(.lease(Talk.identity, of: nil))
        talk.pass(.seconds(60))
        #expect(talk.sent.isEmpty)
        talk.handle(.use(Talk.place))
        #expect(talk.takeKinds() == [.discover])
    }
}
