import EventLoop
import KubeWatch
import Testing
import Wire

@testable import Balancer
@testable import Shell

@Suite struct PeerPasswordsTests {
    @Test func aSessionWaitsForItsPassword() throws {
        var asked: [String] = []
        var changes = 0
        var missing: [String?] = []
        let passwords = try PeerPasswords(
            loop: try Loop(), read: { asked.append($0) }, onChange: { changes += 1 },
            onMissing: { missing.append($0) })
        var peer = Peer(localASN: 1, peerASN: 2, address: .v4(IPv4Address(rawValue: 1)))
        peer.passwordSecret = "router"
        let peering = Peering(peer, node: "pi1", addresses: [])
        passwords.need(["router"])
        #expect(asked == ["router"] && missing.isEmpty && passwords.complete(peering) == nil)

        func secret(_ name: String, _ password: String?) -> Secret {
            let key = ObjectKey(namespace: "metallb-system", name: name)
            return Secret(metadata: ObjectMeta(key: key), secretKey: nil, password: password.map { Array($0.utf8) })
        }
        passwords.adopt(secret("other", "a"))
        passwords.adopt(secret("router", nil))
        #expect(changes == 0)
        passwords.adopt(secret("router", "a"))
        passwords.adopt(secret("router", "a"))
        #expect(changes == 1 && missing == [nil])
        let complete = try #require(passwords.complete(peering))
        #expect(complete.peer.password == "a" && passwords.strip(complete) == peering)
        passwords.adopt(secret("router", "b"))
        #expect(changes == 2 && passwords.complete(peering)?.peer.password == "b")

        passwords.need([])
        #expect(passwords.complete(peering) == nil)
    }
}
