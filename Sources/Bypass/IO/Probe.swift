import EventLoop
internal import Glibc
import Netfilter
import System
import Wire

/// One TCP connection attempt that the table does not redirect. It sends no data.
final class Probe {
    private static let timeout = Duration.milliseconds(500)

    private var socket: TCPSocket?
    private var source: IOSource?
    private var timer: Timer?

    deinit {
        // The source must go before the socket that it watches is closed.
        source = nil
    }

    /// Begins to connect. `finish` is called once, from the loop.
    ///
    /// - Throws: `Errno` if the loop cannot add a timer.
    func start(_ address: SocketAddress, on loop: Loop, finish: @escaping (Probes.Result) -> Void) throws(Errno) {
        let end = { [unowned self] (result: Probes.Result) in
            source?.end()
            timer?.disarm()
            finish(result)
        }
        timer = try loop.timer(priority: Bypasser.timerPriority) { end(.failed) }
        timer?.arm(at: loop.now.advanced(by: Self.timeout))
        var options = TCPOptions()
        options.priority = Ruleset.probePriority
        // Without a route, the attempt fails by the timer.
        socket = try? TCPSocket(connectingTo: address, with: options)
        guard let descriptor = socket?.rawValue else { return }
        source = try? loop.watch(descriptor, for: .writable) { [unowned self] _ in end(result) }
    }

    private var result: Probes.Result {
        do throws(Errno) {
            try socket?.finishConnecting()
            return .accepted
        } catch {
            return error.code == ECONNREFUSED ? .refused : .failed
        }
    }
}
