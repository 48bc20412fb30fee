internal import System
internal import Wire

/// The solicited-node multicast groups of the claimed IPv6 addresses. There may be several sockets, since the kernel
/// limits the number of groups for each.
final class MulticastGroups {
    /// How many groups one socket joins; the kernel's limit is higher.
    private static let groupsPerSocket = 128

    /// A group on an interface. Addresses with the same last 24 bits share one.
    private struct Membership: Hashable {
        var group: IPv6Address
        var interfaceIndex: UInt32
    }

    private final class Socket {
        let socket: GroupSocket
        var count = 0

        init() throws(Errno) { socket = try GroupSocket() }
    }

    private var addresses: [Membership: Set<IPv6Address>] = [:]
    private var sockets: [Membership: Socket] = [:]
    private var openSockets: [Socket] = []

    /// The file descriptors of the open sockets.
    var descriptors: [Int32] { openSockets.map { $0.socket.rawValue } }

    /// Joins the group of `address` on the interface with this index, unless it has been joined already.
    ///
    /// - Throws: `Errno` if the group cannot be joined; the caller may try again.
    func join(for address: IPv6Address, on index: UInt32) throws(Errno) {
        let membership = Membership(group: address.solicitedNodeGroup, interfaceIndex: index)
        if sockets[membership] == nil {
            let socket = try findOrOpenSocketWithFreeSlot()
            try socket.socket.join(membership.group, on: index)
            socket.count += 1
            sockets[membership] = socket
        }
        addresses[membership, default: []].insert(address)
    }

    /// Leaves the group of `address` on the interface with this index, unless another address needs it.
    func leave(for address: IPv6Address, on index: UInt32) {
        let membership = Membership(group: address.solicitedNodeGroup, interfaceIndex: index)
        addresses[membership]?.remove(address)
        guard addresses[membership]?.isEmpty == true else { return }
        leaveGroup(membership)
    }

    /// Leaves all groups on the interface with this index, which may be gone.
    func leaveAll(on index: UInt32) {
        for membership in sockets.keys where membership.interfaceIndex == index { leaveGroup(membership) }
    }

    private func leaveGroup(_ membership: Membership) {
        addresses[membership] = nil
        guard let socket = sockets.removeValue(forKey: membership) else { return }
        // The call fails if the interface is gone, but then the kernel has already left its groups.
        try? socket.socket.leave(membership.group, on: membership.interfaceIndex)
        socket.count -= 1
        if socket.count == 0 { openSockets.removeAll { $0 === socket } }
    }

    private func findOrOpenSocketWithFreeSlot() throws(Errno) -> Socket {
        if let socket = openSockets.first(where: { $0.count < Self.groupsPerSocket }) { return socket }
        let socket = try Socket()
        openSockets.append(socket)
        return socket
    }
}
