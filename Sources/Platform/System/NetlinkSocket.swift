internal import CLinux
internal import Glibc

/// A non-blocking netlink(7) socket.
public struct NetlinkSocket: ~Copyable, Sendable {
    /// The part of the kernel that it talks to.
    public enum Family: Sendable {
        /// rtnetlink(7).
        case routing
        /// sock_diag(7).
        case sockets
        /// nfnetlink: nftables and conntrack.
        case netfilter
    }

    /// What came with a datagram.
    public struct Reception: Hashable, Sendable {
        /// The datagram's length in bytes; more than the buffer's size if the kernel had to cut it.
        public var count: Int
        /// The sender's nl_pid: 0 for the kernel. Messages of any other sender must be ignored.
        public var senderPortID: UInt32
    }

    private let descriptor: FileDescriptor

    /// A socket that receives the multicast `groups` (bits RTMGRP_… of linux/rtnetlink.h). Its queue holds about
    /// `receiveBufferBytes`, or less if the process may not exceed net.core.rmem_max.
    public init(_ family: Family = .routing, groups: UInt32, receiveBufferBytes: Int32) throws(Errno) {
        let type = Int32(SOCK_RAW.rawValue | SOCK_NONBLOCK.rawValue | SOCK_CLOEXEC.rawValue)
        let number =
            switch family {
            case .routing: NETLINK_ROUTE
            case .sockets: NETLINK_SOCK_DIAG
            case .netfilter: NETLINK_NETFILTER
            }
        let opened = try FileDescriptor(result: socket(AF_NETLINK, type, number), "open a netlink socket")
        var bytes = receiveBufferBytes
        let size = socklen_t(MemoryLayout<Int32>.size)
        if setsockopt(opened.rawValue, SOL_SOCKET, SO_RCVBUFFORCE, &bytes, size) != 0 {
            // Without CAP_NET_ADMIN. With a smaller queue an overrun, and so a new dump, is only more likely.
            _ = setsockopt(opened.rawValue, SOL_SOCKET, SO_RCVBUF, &bytes, size)
        }
        var address = sockaddr_nl()
        address.nl_family = UInt16(AF_NETLINK)
        address.nl_groups = groups
        let result = withUnsafePointer(to: &address) {
            $0.withMemoryRebound(to: sockaddr.self, capacity: 1) {
                bind(opened.rawValue, $0, socklen_t(MemoryLayout<sockaddr_nl>.size))
            }
        }
        guard result == 0 else { throw Errno.last("bind a netlink socket") }
        descriptor = opened
    }

    /// Takes over a socket of the previous process.
    public init(adopting descriptor: consuming FileDescriptor) {
        self.descriptor = descriptor
    }

    /// Allows requests of this size, if the process has CAP_NET_ADMIN. Otherwise a long one fails with EMSGSIZE.
    public func allowRequests(ofBytes count: Int) {
        try? descriptor.set(SOL_SOCKET, SO_SNDBUFFORCE, Int32(clamping: count), "enlarge a netlink socket")
    }

    /// The kernel's number, for an event loop that borrows it.
    public var rawValue: Int32 { descriptor.rawValue }

    /// Puts the next datagram into `buffer`; nil if none waits.
    ///
    /// - Throws: `Errno`: ENOBUFS if messages were lost because the queue was full.
    public func receive(into buffer: inout [UInt8]) throws(Errno) -> Reception? {
        var address = sockaddr_nl()
        var length = socklen_t(MemoryLayout<sockaddr_nl>.size)
        let count = buffer.withUnsafeMutableBytes { bytes in
            withUnsafeMutablePointer(to: &address) {
                $0.withMemoryRebound(to: sockaddr.self, capacity: 1) {
                    recvfrom(
                        descriptor.rawValue, bytes.baseAddress, bytes.count, Int32(MSG_TRUNC), $0, &length)
                }
            }
        }
        guard count >= 0 else {
            if errno == EAGAIN || errno == EINTR { return nil }
            throw Errno.last("receive from netlink")
        }
        return Reception(count: count, senderPortID: address.nl_pid)
    }

    /// Sends a request to the kernel.
    public func send(_ request: [UInt8]) throws(Errno) {
        let count = request.withUnsafeBytes { Glibc.send(descriptor.rawValue, $0.baseAddress, $0.count, 0) }
        guard count >= 0 else { throw Errno.last("send to netlink") }
    }
}
