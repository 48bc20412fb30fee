internal import Glibc
import System
import Wire

/// One TCP connection attempt. It sends no data, and does not wake the loop.
final class Attempt {
    private var socket: TCPSocket?

    init(_ address: SocketAddress) { socket = try? TCPSocket(connectingTo: address) }

    /// How it has ended. One that is still under way has failed.
    var outcome: Reading.Outcome {
        var request = pollfd(fd: socket?.rawValue ?? -1, events: Int16(POLLOUT), revents: 0)
        guard poll(&request, 1, 0) > 0 else { return .failed }
        do throws(Errno) {
            try socket?.finishConnecting()
            return .accepted
        } catch {
            return error.code == ECONNREFUSED ? .refused : .failed
        }
    }
}
