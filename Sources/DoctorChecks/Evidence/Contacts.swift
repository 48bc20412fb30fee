import EventLoop
internal import Glibc
import System
import Wire

/// Tries to connect to the TCP ports of several peers at once, and sends nothing.
final class Contacts {
    /// How long a peer may take to answer: time for three attempts of the kernel, which are one and two seconds apart.
    private static let patience = Duration.milliseconds(3_500)
    /// How many peers are tried at most.
    static let limit = 128

    private let loop: Loop
    private var timer: EventLoop.Timer?
    private var tries: [SocketAddress: Try] = [:]
    /// The outcome for each peer.
    private(set) var outcomes: [SocketAddress: GossipCheck.Outcome] = [:]

    init(loop: Loop) throws(Errno) {
        self.loop = loop
        timer = try loop.timer { [unowned self] in giveUp() }
    }

    /// Whether all attempts have ended.
    var isDone: Bool { tries.isEmpty }

    /// Starts to connect to `peers`.
    func start(_ peers: [SocketAddress]) {
        for peer in Set(peers).sorted().prefix(Self.limit) {
            do throws(Errno) {
                tries[peer] = try Try(loop, peer) { [unowned self] outcome in end(peer, outcome) }
            } catch {
                outcomes[peer] = .silent(reason: error.reason)
            }
        }
        timer?.arm(at: loop.now.advanced(by: Self.patience))
    }

    private func end(_ peer: SocketAddress, _ outcome: GossipCheck.Outcome) {
        outcomes[peer] = outcome
        tries[peer] = nil
    }

    private func giveUp() {
        for peer in tries.keys { outcomes[peer] = .silent(reason: "no answer") }
        tries = [:]
    }
}

/// An attempt to connect.
private final class Try {
    private let socket: TCPSocket
    private let onEnd: (GossipCheck.Outcome) -> Void
    private var source: IOSource?

    init(_ loop: Loop, _ peer: SocketAddress, onEnd: @escaping (GossipCheck.Outcome) -> Void) throws(Errno) {
        self.onEnd = onEnd
        socket = try TCPSocket(connectingTo: peer)
        source = try loop.watch(socket.rawValue, for: .writable) { [unowned self] _ in finish() }
    }

    deinit {
        // The source must go before the socket that it watches is closed.
        source = nil
    }

    private func finish() {
        source?.end()
        do throws(Errno) {
            try socket.finishConnecting()
            onEnd(.connected)
        } catch {
            onEnd(error.code == ECONNREFUSED ? .refused : .silent(reason: error.reason))
        }
    }
}
