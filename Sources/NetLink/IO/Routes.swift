internal import Glibc
public import System
public import Wire

/// Reads the kernel's routing tables. They are read when needed instead of watched, because the kernel sends no
/// notification about IPv4 routes that come and go with an interface or an address.
public enum Routes {
    /// An address that no network uses (RFC 1112's class E): only a default route leads to it.
    private static let nowhere = IPv4Address(rawValue: 0xF000_0001)
    /// The same for IPv6: 3fff::1 of RFC 9637.
    private static let nowhere6 = IPv6Address(high: 0x3FFF << 48, low: 1)
    /// The size of the receive buffer; the message about a route has about 100 bytes.
    static let bufferBytes = 4096

    /// The gateways of the default routes on these interfaces, each with the interface by which the kernel reaches it
    /// when it is free to choose; an interface without such a route has none. This does not wait: the kernel answers a
    /// request while it is being sent.
    ///
    /// - Throws: `Errno` if the kernel gives no socket.
    public static func gateways(on interfaces: [UInt32]) throws(Errno) -> [Gateway] {
        let socket = try NetlinkSocket(groups: 0, receiveBufferBytes: Int32(bufferBytes))
        var gateways: [Gateway] = []
        for index in interfaces {
            guard let route = try route(to: nowhere, by: index, socket), route.interfaceIndex == index,
                let address = route.gateway
            else { continue }
            let free = try self.route(to: address, by: nil, socket)?.interfaceIndex ?? index
            gateways.append(Gateway(address, on: index, detour: free == index ? nil : name(of: free)))
        }
        return gateways
    }

    /// The gateway of the default route of `family` on one interface; nil if it has none.
    ///
    /// - Throws: `Errno` if the kernel gives no socket.
    public static func gateway(_ family: AddressFamily, on index: UInt32) throws(Errno) -> IPAddress? {
        let socket = try NetlinkSocket(groups: 0, receiveBufferBytes: Int32(bufferBytes))
        let request = Message.routeRequest(to: family == .ipv4 ? .v4(nowhere) : .v6(nowhere6), by: index, sequence: 0)
        guard let answer = try socket.request([request]).first, answer.type == Message.Kind.newRoute,
            let hop = try? NextHop(answer.payload), hop.interfaceIndex == index
        else { return nil }
        return hop.gateway
    }

    /// Where the kernel would send packets for these addresses. One without a route is missing.
    ///
    /// - Throws: `Errno` if the kernel gives no socket.
    public static func nextHops(to destinations: Set<IPAddress>) throws(Errno) -> [IPAddress: NextHop] {
        try RouteReader().nextHops(to: destinations)
    }

    /// The kind of a virtual interface, such as `veth` or `bridge`; nil for a physical one.
    ///
    /// - Throws: `Errno` if the kernel gives no socket.
    public static func kind(ofInterface index: UInt32) throws(Errno) -> String? {
        let socket = try NetlinkSocket(groups: 0, receiveBufferBytes: Int32(bufferBytes))
        var request = Message.linkDump(sequence: 0)
        request.flags = .request
        // ifi_index.
        request.payload.replaceSubrange(4..<8, with: withUnsafeBytes(of: index) { Array($0) })
        guard let answer = try socket.request([request], replyBytes: 4 * bufferBytes).first,
            answer.type == Message.Kind.newLink
        else { return nil }
        func first(_ type: UInt16, in bytes: ArraySlice<UInt8>) -> Attribute? {
            var reader = ByteReader(bytes)
            while let next = try? Attribute.next(in: &reader) { if next.type == type { return next } }
            return nil
        }
        // IFLA_INFO_KIND.
        return first(LinkMessage.AttributeType.linkInfo, in: answer.payload.dropFirst(LinkMessage.headerLength))
            .flatMap { first(1, in: $0.value) }?.text
    }

    private static func name(of index: UInt32) -> String? {
        var name = [CChar](repeating: 0, count: Int(IF_NAMESIZE))
        guard if_indextoname(index, &name) != nil else { return nil }
        return String(decoding: name.prefix { $0 != 0 }.map(UInt8.init(bitPattern:)), as: UTF8.self)
    }

    /// The route to `destination`, by the interface `index` if it is given; nil if the kernel knows none.
    private static func route(
        to destination: IPv4Address, by index: UInt32?, _ socket: borrowing NetlinkSocket
    ) throws(Errno) -> RouteMessage? {
        // Each question has a number of its own, so that a late answer is not taken for the next one's.
        let sequence = index ?? UInt32.max
        var buffer = [UInt8](repeating: 0, count: bufferBytes)
        try socket.send(Message.routeRequest(to: destination, by: index, sequence: sequence).bytes)
        while let reception = try socket.receive(into: &buffer) {
            guard reception.senderPortID == 0, reception.count <= buffer.count else { continue }
            var reader = ByteReader(buffer[..<reception.count])
            guard let message = try? Message.next(in: &reader), message.sequence == sequence,
                message.type == Message.Kind.newRoute, let route = try? RouteMessage(payload: message.payload)
            else { continue }
            return route
        }
        return nil
    }
}
