import Testing
import Wire

@testable import PortMapping

/// PCP and NAT-PMP, in the layouts of RFC 6887 and RFC 6886.
@Suite struct DatagramTests {
    let nonce = "0e5a31a8cdee57d0a51f9387"
    let mapped = "00000000 00000000 0000ffff"
    let announcement = "02800000 00000000 00000009 00000000 00000000 00000000"
    let unsupportedVersion = "00800001 00000009"
    let addressReply = "00800000 00000009 cb007107"

    func reply(_ code: String = "00", port: String = "20fb", address: String = "cb007107") -> String {
        "028100\(code) 00000050 00000009 00000000 00000000 00000000 \(nonce) 06000000 01bb\(port) \(mapped) \(address)"
    }

    @Test func pcpAddsAndRemoves() throws {
        let link = Script(announcement, reply(), reply())
        let client = try PCP(link)
        #expect(
            try client.add(forward()) == Grant(external: SocketAddress(external, port: 8443), lifetime: .seconds(80)))
        try client.remove(forward())
        let requests = [
            "02000000 00000000 \(mapped) c0a80280",
            "02010000 00000258 \(mapped) c0a80280 \(nonce) 06000000 01bb20fb \(mapped) 00000000 02000000",
            "02010000 00000000 \(mapped) c0a80280 \(nonce) 06000000 01bb0000 \(mapped) 00000000",
        ]
        #expect(link.sent == requests.map(hex))
    }

    /// The second removal has a wrong nonce. miniupnpd replies NOT_AUTHORIZED to it while it has the forward.
    @Test(arguments: [("02", false), ("08", true), ("00", true), ("07", false)])
    func noResourcesAloneConfirmsNoRemoval(code: String, isRemoved: Bool) {
        let other = "1c4dcaf66cee052fead253e0"
        let link = Script(announcement, reply("08"), reply(code).replacing(nonce, with: other))
        let result = link.run(previous: [Entry(forward: forward(), node: "a", method: .pcp)])
        #expect(result.removed.isEmpty != isRemoved && result.isComplete == isRemoved)
        #expect(
            link.sent.last == hex("02010000 00000000 \(mapped) c0a80280 \(other) 06000000 01bb0000 \(mapped) 00000000"))
    }

    @Test func pcpAddsAndRemovesAPinhole() throws {
        let (address, zeros) = ("20010db8 00000000 00000000 00000080", "00000000 00000000 00000000 00000000")
        let granted = "02810000 00000258 \(zeros) \(nonce) 11000000 01bb01bb \(address)"
        let (link, pinhole) = (Script(announcement, granted, granted, source: six), forward(443, .udp, to: six))
        let client = try PCP(link)
        #expect(try client.add(pinhole).external == pinhole.target)
        try client.remove(pinhole)
        #expect(link.sent[1] == hex("02010000 00000258 \(address) \(nonce) 11000000 01bb01bb \(address) 02000000"))
        #expect(link.sent[2] == hex("02010000 00000000 \(address) \(nonce) 11000000 01bb0000 \(zeros)"))
    }

    @Test func pcpIgnoresShortAndForeignReplies() throws {
        let good = hex(reply())
        let altered = [0, 1, 24, 36, 41].map { index in good.indices.map { $0 == index ? ~good[$0] : good[$0] } }
        for bad in altered + good.indices.map({ Array(good[..<$0]) }) {
            let link = Script(announcement)
            link.datagrams.append(bad)
            #expect(throws: Refusal.silent) { try PCP(link).add(forward()) }
        }
    }

    @Test(arguments: [
        ("02", Refusal.forbidden), ("07", .notPublic(nil)), ("0b", .unavailable), ("0a", .other("PCP result 10")),
    ])
    func pcpResults(code: String, refusal: Refusal) {
        #expect(throws: refusal) { try PCP(Script(announcement, reply(code))).add(forward()) }
    }

    @Test func withoutPreferFailureAnotherPortIsClosedAgain() {
        let link = Script(announcement, reply("05"), reply(port: "20fc"), reply())
        #expect(link.run(forward()).wanted.map(\.status.state) == ["failed"])
        #expect(link.sent.map(\.count) == [24, 64, 60, 60] && link.sent[3][4..<8] == [0, 0, 0, 0])
    }

    @Test func aRouterWithOneForwardForEachTargetKeepsTheFirst() {
        let link = Script(announcement, reply(port: "01bb"), reply(port: "01bb"))
        #expect(link.run(forward(443), forward()).wanted.map(\.status.state) == ["open", "failed"])
        #expect(link.sent.count == 3)
    }

    @Test func aGrantAtAPrivateAddressIsDoubleNAT() {
        let result = Script(announcement, reply(address: "64400007")).run(forward())
        #expect(result.wanted[0].status.state == "double-nat" && result.wanted[0].status.isFailing)
        #expect(result.isComplete && result.renewAfter == .seconds(40))
    }

    @Test func natPMPFollowsWhenPCPIsUnsupported() {
        let link = Script(unsupportedVersion, addressReply, "00810000 00000009 01bb20fb 00000258")
        let entries = link.run(forward(8443, .udp)).wanted
        #expect(entries == [Entry(forward: forward(8443, .udp), node: "a", method: .natPMP, externalAddress: external)])
        #expect(Array(link.sent[1...]) == ["0000", "00010000 01bb20fb 00000258"].map(hex))
    }

    @Test func natPMPRemovesWhileTheRouterIsOffline() throws {
        let link = Script("00800003 00000009 00000000", "00820000 00000009 01bb0000 00000000")
        try NATPMP(link).remove(forward())
        #expect(link.sent[1] == hex("00020000 01bb0000 00000000"))
    }

    @Test(arguments: ["00820000 00000009 01bb20fb 0000", "00820000 00000009 005020fb 00000258"])
    func natPMPRejectsShortAndForeignReplies(text: String) {
        let link = Script(addressReply, text)
        #expect(throws: Refusal.other("a malformed NAT-PMP message")) { try NATPMP(link).add(forward()) }
    }

    @Test func natPMPRefuses() {
        let link = Script(addressReply, "00820002 00000009 01bb20fb 00000258")
        #expect(throws: Refusal.forbidden) { try NATPMP(link).add(forward()) }
    }

    @Test func aProtocolIsRecordedBeforeItIsUsed() {
        let link = Script(announcement, reply())
        let result = Round(node: "a", address: four, wanted: [forward()], previous: []).run(over: link)
        #expect(link.sent.count == 1 && result.requested.isEmpty)
        #expect(result.wanted.map(\.asked) == [[.pcp]] && result.wanted.map(\.status.state) == ["pending"])
    }

    @Test func aRouterThatSpeaksNoProtocolNeedsNoRecord() {
        let result = Round(node: "a", address: four, wanted: [forward()], previous: []).run(over: Script())
        #expect(result.wanted.map(\.mayExist) == [false])
    }

    @Test func aRequestWithoutAReplyIsRemovedLikeAGrant() {
        let intent = Entry(forward: forward(), node: "b", asked: [.pcp], problem: Entry.unasked)
        let lost = Script(announcement).run(forward(), previous: [intent]).wanted
        #expect(Script().run(previous: lost).unremoved.map(\.isClosing) == [true])
        #expect(Script(announcement, reply("02")).run(previous: lost).removed.isEmpty)
        #expect(Script(announcement, reply()).run(previous: lost).removed == [forward()])
    }

    @Test func aProtocolThatRefusesEverythingHasNothingToRemove() {
        let intent = Entry(forward: forward(), node: "b", asked: [.pcp], problem: Entry.unasked)
        let refused = Script(announcement, reply("02")).run(forward(), previous: [intent]).wanted
        #expect(Script(announcement, reply("02")).run(previous: refused).removed == [forward()])
    }

    @Test func aLongerLifetimeIsRecorded() {
        let link = Script(unsupportedVersion, addressReply, "00820000 00000009 01bb20fb 00000e10")
        #expect(link.run(forward()).wanted.map(\.lifetime) == [.seconds(3_600)])
    }

    @Test func aSilentRouterIsAskedOncePerProtocolAndGrantsAreRemembered() {
        let link = Script()
        let result = link.run(forward(443), forward(), previous: [Entry(forward: forward(), node: "b", method: .pcp)])
        #expect(link.sent.count == 2 && result.wanted.map(\.method) == [.pcp, nil] && !result.isComplete)
    }
}
