import Testing
import Wire

@testable import Shell

@Suite struct KeptGossipTests {
    @Test func theSavedStateIsReadBack() throws {
        let kept = KeptGossip(
            secrets: [Array("a/b\n".utf8), [0, 255]],
            peers: [
                "b": try #require(SocketAddress("10.0.0.2:7946")), "c": try #require(SocketAddress("[fd00::1]:1")),
            ],
            address: IPAddress("10.0.0.1"), hasSpeakers: true)
        #expect(KeptGossip(kept.encoded) == kept)
    }

    @Test(arguments: ["", "{}", "[]", "{\"secrets\":[\"?\"],\"peers\":{}}", "{\"secrets\":[],\"peers\":[]}"])
    func aMalformedFileIsRefused(text: String) {
        #expect(KeptGossip(Array(text.utf8)) == nil)
    }

    @Test func invalidEntriesAreLeftOut() {
        let text = #"{"secrets":["","YQ=="],"peers":{"b":"somewhere","c":"10.0.0.3:7946"}}"#
        let kept = KeptGossip(Array(text.utf8))
        #expect(kept?.secrets == [[97]])
        #expect(kept?.peers.keys.sorted() == ["c"])
    }
}
