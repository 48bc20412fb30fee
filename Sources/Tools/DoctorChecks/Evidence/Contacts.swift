import EventLoop
internal import Glibc
import System
import Wire

/// Tries to connect to the TCP ports of several peers at once, and sends nothing.
final class Contacts {
    /// How long a peer may take to answer: time for three attempts of the kernel, which are one and two seconds apart.
    static let timeout = Duration.milliseconds(3_500)
    /// How many peers are tried at most.
    static let limit = 128

    private let loop: Loop
    private var tries: [SocketAddress: TCPProbe] = [:]
    /// The outcome for each peer.
    private(set) var outcomes: [SocketAddress: GossipCheck.Outcome] = [:]

    init(loop: Loop) { self.loop = loop }

    /// Whether all attempts have ended.
    var isDone: Bool { tries.isEmpty }

    /// Starts to connect to `peers`.
    func start(_ peers: [SocketAddress], timeout: Duration = Contacts.timeout) {
        for peer in Set(peers).sorted().prefix(Self.limit) where tries[peer] == nil {
            let probe = TCPProbe(peer)
            tries[peer] = probe
            probe.wait(on: loop, timeout: timeout) { [unowned self] result in
                tries[peer] = nil
                outcomes[peer] =
                    switch result {
                    case .success: .connected
                    case .failure(let error) where error.code == ECONNREFUSED: .refused
                    case .failure(let error): .silent(reason: error.code == ETIMEDOUT ? "no answer" : error.reason)
                    }
            }
        }
    }
}
