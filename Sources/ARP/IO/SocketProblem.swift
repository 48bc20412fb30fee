internal import System
internal import Wire

/// What keeps an `AnnouncerTransport` from replying on an interface.
enum SocketProblem: Hashable, Comparable {
    /// The port cannot be opened, or sends or receives no frames.
    case port(PortID)
    /// The solicited-node multicast group of the address cannot be joined.
    case group(of: IPv6Address, interfaceIndex: UInt32)

    var interfaceIndex: UInt32 {
        switch self {
        case .port(let id): id.interfaceIndex
        case .group(of: _, interfaceIndex: let index): index
        }
    }
}

extension [SocketProblem: Errno] {
    /// The first error of each interface.
    var byInterface: [UInt32: Errno] {
        var errors: [UInt32: Errno] = [:]
        for (problem, error) in sorted(by: { $0.key > $1.key }) { errors[problem.interfaceIndex] = error }
        return errors
    }
}
