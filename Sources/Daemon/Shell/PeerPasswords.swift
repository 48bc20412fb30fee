import Balancer
import EventLoop
import KubeWatch
import System

/// The passwords of routers that are in Secrets: `passwordSecret` of a BGPPeer. The Secrets are polled, so that a new
/// password takes effect.
final class PeerPasswords {
    /// How often Secrets are read while one is missing.
    private static let searchPeriod = Duration.seconds(5)
    /// How often they are read otherwise.
    private static let refreshPeriod = Duration.seconds(60)

    private let loop: Loop
    private let read: (String) -> Void
    private let onChange: () -> Void
    private let onMissing: (String?) -> Void
    private var timer: EventLoop.Timer?
    private var needed: Set<String> = []
    private var known: [String: String] = [:]
    /// How often in a row a Secret was missing when it was time to read again.
    private var failedReads = 0
    /// After how many failed reads that is reported: at the start the API server may be unreachable.
    private static let failedReadLimit = 3
    /// The Secrets whose password is not known yet, ascending.
    private var missing: [String] { needed.filter { known[$0] == nil }.sorted() }

    /// `read` is called with the name of a Secret that is to be read, `onChange` when a password is known, or another
    /// one, and `onMissing` with the name of one that cannot be read for some time; nil if there is none any more.
    ///
    /// - Throws: `Errno` if the loop cannot add a timer.
    init(
        loop: Loop, read: @escaping (String) -> Void, onChange: @escaping () -> Void,
        onMissing: @escaping (String?) -> Void
    ) throws(Errno) {
        self.loop = loop
        self.read = read
        self.onChange = onChange
        self.onMissing = onMissing
        timer = try loop.timer(slack: .seconds(1)) { [unowned self] in pollSecrets() }
    }

    /// Sets the Secrets that hold the routers' passwords, and reads them if the set has changed.
    func setAndFetchRequiredSecrets(_ secrets: Set<String>) {
        guard secrets != needed else { return }
        needed = secrets
        known = known.filter { secrets.contains($0.key) }
        pollSecrets()
    }

    private func pollSecrets() {
        failedReads = missing.isEmpty ? 0 : failedReads + 1
        if failedReads == 0 || failedReads > Self.failedReadLimit { onMissing(missing.first) }
        guard !needed.isEmpty else { return }
        for name in needed.sorted() { read(name) }
        timer?.arm(at: loop.now.advanced(by: missing.isEmpty ? Self.refreshPeriod : Self.searchPeriod))
    }

    /// Stores the password of a Secret that was read, if it is required.
    func storePassword(from secret: Secret) {
        let name = secret.metadata.key.name
        guard needed.contains(name), let bytes = secret.password, let text = String(validating: bytes, as: UTF8.self),
            known[name] != text
        else { return }
        known[name] = text
        if missing.isEmpty { onMissing(nil) }
        onChange()
    }

    /// `peering` with its password; nil while that is not known.
    func addingPassword(to peering: Peering) -> Peering? {
        guard let secret = peering.peer.passwordSecret else { return peering }
        guard let password = known[secret] else { return nil }
        var complete = peering
        complete.peer.password = password
        return complete
    }

    /// `peering` as the Balancer knows it.
    func removingSecretPassword(from peering: Peering) -> Peering {
        var stripped = peering
        if peering.peer.passwordSecret != nil { stripped.peer.password = "" }
        return stripped
    }
}
