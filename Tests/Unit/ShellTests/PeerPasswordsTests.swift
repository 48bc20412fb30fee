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
        passwords.setAndFetchRequiredSecrets(["router"])
        #expect(asked == ["router"] && missing.isEmpty && passwords.addingPassword(to: peering) == nil)

        func secret(_ name: String, _ password: String?) -> Secret {
            let key = ObjectKey(namespace: "metallb-system", name: name)
            return Secret(metadata: ObjectMeta(key: key), secretKey: nil, password: password.map { Array($0.utf8) })
        }
        passwords.storePassword(from: secret("other", "a"))
        passwords.storePassword(from: secret("router", nil))
        #expect(changes == 0)
        passwords.storePassword(from: secret("router", "a"))
        passwords.storePassword(from: secret("router", "a"))
        #expect(changes == 1 && missing == [nil])
        let complete = try #require(passwords.addingPassword(to: peering))
        #expect(complete.peer.password == "a" && passwords.removingSecretPassword(from: complete) == peering)
        passwords.storePassword(from: secret("router", "b"))
        #expect(changes == 2 && passwords.addingPassword(to: peering)?.peer.password == "b")

        passwords.setAndFetchRequiredSecrets([])
        #expect(passwords.addingPassword(to: peering) == nil)
    }
}
