import Wire

@testable import ARP

/// A host on the LAN that uses the addresses: which node it believes to have each (RFC 826).
struct Client {
    /// What a host heeds of what it is told without having asked.
    enum Kind: CaseIterable {
        /// All of it.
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
    /// A second answer to one question is not heeded for so long (Linux's sysctl neigh/*/locktime).
    private static let lockTime = Duration.seconds(1)

    /// What it was told of an address, and when.
    struct Hearing: Hashable {
        var address: IPv4Address
        var owner: MACAddress
    }

    /// Of a host beside it that is no node, and has addresses of the pool.
    static let squatter = MACAddress(rawValue: 0xB827_EB00_0001)
    /// Those addresses.
    var squatted: Set<IPv4Address> = []

    private(set) var beliefs: [IPv4Address: MACAddress] = [:]
    /// When it was told so last.
    private(set) var heardAt: [Hearing: Instant] = [:]
    private var answeredAt: [IPv4Address: Instant] = [:]
    private var asked: Set<IPv4Address> = []
    /// The addresses whose answers are still to come.
    private var awaited: Set<IPv4Address> = []

    /// When it last came to believe something else.
    private(set) var changedAt: Instant?

    /// The kinds take turns.
    init(number: Int) {
        kind = Kind.allCases[number % Kind.allCases.count]
        address = IPv4Address(rawValue: 0xC0A8_01C8 + UInt32(number))
        hardwareAddress = MACAddress(rawValue: 0x0200_0000_0200 + UInt64(number))
    }

    /// Where it believes `address` to be.
    func belief(of address: IPAddress) -> MACAddress? {
        if case .v4(let address) = address { beliefs[address] } else { nil }
    }

    /// Whether it uses `address`.
    func uses(_ address: IPAddress) -> Bool { belief(of: address) != nil }

    /// The question to all who has `address`.
    mutating func ask(for address: IPv4Address) -> EthernetFrame {
        asked.insert(address)
        awaited.insert(address)
        return EthernetFrame(
            destination: .broadcast, source: hardwareAddress,
            packet: Packet(
                operation: .request, senderHardwareAddress: hardwareAddress, senderProtocolAddress: self.address,
                targetHardwareAddress: .zero, targetProtocolAddress: address))
    }

    /// The answer where the host is asked for, or the router beside it, or the squatter, and to whom.
    func answer(to frame: EthernetFrame) -> (MACAddress, EthernetFrame)? {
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

    /// Hears a frame. What it has never asked for it does not remember.
    mutating func hear(_ frame: EthernetFrame, at now: Instant) {
        let packet = frame.packet
        let address = packet.senderProtocolAddress
        guard asked.contains(address), heeds(frame) else { return }
        // Linux heeds a reply later than that, unless it is gratuitous: one with the owner's Ethernet address in both
        // places.
        let isGratuitous =
            packet.targetProtocolAddress == address && packet.targetHardwareAddress == packet.senderHardwareAddress
        if packet.operation == .reply, !isGratuitous, let last = answeredAt[address] {
            guard last.duration(to: now) > Self.lockTime else { return }
        }
        if beliefs[address] != packet.senderHardwareAddress {
            changedAt = now
            Log.line("\(kind) \(self.address): \(address) is at \(packet.senderHardwareAddress)", at: now)
        }
        answeredAt[address] = now
        heardAt[Hearing(address: address, owner: packet.senderHardwareAddress)] = now
        beliefs[address] = packet.senderHardwareAddress
    }

    /// Whether its kind of host learns from the frame.
    private mutating func heeds(_ frame: EthernetFrame) -> Bool {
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
