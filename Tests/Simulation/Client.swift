import Wire

@testable import ARP

/// A host on the LAN that uses the addresses, with its ARP cache (RFC 826).
struct Client {
    /// Which unsolicited ARP packets a host accepts.
    enum Kind: CaseIterable {
        /// All of them.
        case linux
        /// The same, but a filter drops all about other addresses than its own, unless it is a reply to the host alone.
        case android
        /// Only a request for its own address.
        case windows
    }

    let kind: Kind
    let address: IPv4Address
    let hardwareAddress: MACAddress

    /// The first of them is the router as well.
    static let gateway = IPv4Address(rawValue: 0xC0A8_0101)
    /// How long a second reply to one request is ignored (Linux's sysctl neigh/*/locktime).
    private static let lockTime = Duration.seconds(1)

    /// An address and a MAC address that the client has learned for it.
    struct LearnedEntry: Hashable {
        var address: IPv4Address
        var owner: MACAddress
    }

    /// The MAC address of a neighbouring host that is not a node, but uses addresses of the pool.
    static let squatter = MACAddress(rawValue: 0xB827_EB00_0001)
    /// The addresses that the squatter uses.
    var squatted: Set<IPv4Address> = []

    private(set) var arpCache: [IPv4Address: MACAddress] = [:]
    /// When each entry was last learned.
    private(set) var heardAt: [LearnedEntry: Instant] = [:]
    private var answeredAt: [IPv4Address: Instant] = [:]
    private var asked: Set<IPv4Address> = []
    /// The addresses whose replies are outstanding.
    private var awaited: Set<IPv4Address> = []

    /// When the ARP cache last changed.
    private(set) var changedAt: Instant?

    /// The kinds take turns.
    init(number: Int) {
        kind = Kind.allCases[number % Kind.allCases.count]
        address = IPv4Address(rawValue: 0xC0A8_01C8 + UInt32(number))
        hardwareAddress = MACAddress(rawValue: 0x0200_0000_0200 + UInt64(number))
    }

    /// The cached MAC address for `address`.
    func cachedMAC(of address: IPAddress) -> MACAddress? {
        if case .v4(let address) = address { arpCache[address] } else { nil }
    }

    /// Whether the client uses `address`.
    func uses(_ address: IPAddress) -> Bool { cachedMAC(of: address) != nil }

    /// Returns a broadcast ARP request for `address`.
    mutating func makeRequest(for address: IPv4Address) -> EthernetFrame {
        asked.insert(address)
        awaited.insert(address)
        return EthernetFrame(
            destination: .broadcast, source: hardwareAddress,
            packet: Packet(
                operation: .request, senderHardwareAddress: hardwareAddress, senderProtocolAddress: self.address,
                targetHardwareAddress: .zero, targetProtocolAddress: address))
    }

    /// The reply and its receiver, if `frame` is a request for this host, the router or the squatter.
    func makeReply(to frame: EthernetFrame) -> (MACAddress, EthernetFrame)? {
        let request = frame.packet
        let target = request.targetProtocolAddress
        let isGateway = kind == .linux && target == Self.gateway
        guard request.operation == .request, target == address || isGateway || squatted.contains(target) else {
            return nil
        }
        let own = squatted.contains(target) ? Self.squatter : hardwareAddress
        let reply = Packet(
            operation: .reply, senderHardwareAddress: own, senderProtocolAddress: target,
            targetHardwareAddress: request.senderHardwareAddress, targetProtocolAddress: request.senderProtocolAddress)
        return (frame.source, EthernetFrame(destination: frame.source, source: own, packet: reply))
    }

    /// Updates the ARP cache from a frame. Addresses that the client has never requested are not cached.
    mutating func receive(_ frame: EthernetFrame, at now: Instant) {
        let packet = frame.packet
        let address = packet.senderProtocolAddress
        guard asked.contains(address), learnsFrom(frame) else { return }
        // Linux accepts a reply only after the lock time, unless it is gratuitous: with the owner's MAC address as both
        // sender and target.
        let isGratuitous =
            packet.targetProtocolAddress == address && packet.targetHardwareAddress == packet.senderHardwareAddress
        if packet.operation == .reply, !isGratuitous, let last = answeredAt[address] {
            guard last.duration(to: now) > Self.lockTime else { return }
        }
        if arpCache[address] != packet.senderHardwareAddress {
            changedAt = now
            Log.line("\(kind) \(self.address): \(address) is at \(packet.senderHardwareAddress)", at: now)
        }
        answeredAt[address] = now
        heardAt[LearnedEntry(address: address, owner: packet.senderHardwareAddress)] = now
        arpCache[address] = packet.senderHardwareAddress
    }

    /// Whether its kind of host learns from the frame.
    private mutating func learnsFrom(_ frame: EthernetFrame) -> Bool {
        let packet = frame.packet
        let isForIt = packet.targetProtocolAddress == address
        switch kind {
        case .linux: return true
        case .android: return isForIt || packet.operation == .reply && frame.destination == hardwareAddress
        case .windows:
            return isForIt && (packet.operation == .request || awaited.remove(packet.senderProtocolAddress) != nil)
        }
    }
}
