internal import Glibc
package import System
package import Wire

/// Looks routes up through one socket, for a caller that does so again and again.
package final class RouteReader {
    private let socket: NetlinkSocket

    /// - Throws: `Errno` if the kernel gives no socket.
    package init() throws(Errno) {
        socket = try NetlinkSocket(groups: 0, receiveBufferBytes: Int32(Routes.bufferBytes))
    }

    /// Where the kernel would send packets for these addresses. One without a route is missing.
    ///
    /// - Throws: `Errno` if the kernel does not answer. Use a new reader then: the answer may still be in this one.
    package func nextHops(to destinations: Set<IPAddress>) throws(Errno) -> [IPAddress: NextHop] {
        var hops: [IPAddress: NextHop] = [:]
        for destination in destinations {
            guard let answer = try socket.request([.routeRequest(to: destination, sequence: 0)]).first else {
                throw Errno(EIO, "look up a route")
            }
            if answer.type == Message.Kind.newRoute { hops[destination] = try? NextHop(answer.payload) }
        }
        return hops
    }
}
