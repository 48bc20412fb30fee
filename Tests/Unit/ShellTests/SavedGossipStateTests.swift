import Testing
import Wire

@testable import Shell

@Suite struct SavedGossipStateTests {
    @Test func theSavedStateIsReadBack() throws {
        let kept = SavedGossipState(
            secrets: [Array("a/b\n".utf8), [0, 255]],
            peers: [
                "b": try #require(SocketAddress("10.0.0.2:7946")), "c": try #require(SocketAddress("[fd00::1]:1")),
            ],
            address: IPAddress("10.0.0.1"), hasSpeakers: true)
        #expect(SavedGossipState(kept.encoded) == kept)
    }

    @Test(arguments: ["", "{}", "[]", "{\"secrets\":[\"?\"],\"peers\":{}}", "{\"secrets\":[],\"peers\":[]}"])
    func aMalformedFileIsRefused(text: String) {
        #expect(SavedGossipState(Array(text.utf8)) == nil)
    }

    @Test func invalidEntriesAreLeftOut() {
        let text = #"{"secrets":["","YQ=="],"peers":{"b":"somewhere","c":"10.0.0.3:7946"}}"#
        let kept = SavedGossipState(Array(text.utf8))
        #expect(kept?.secrets == [[97]])
        #expect(kept?.peers.keys.sorted() == ["c"])
    }
}
