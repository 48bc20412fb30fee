import Wire

@testable import DHCP

/// The home router's DHCP server. It behaves like dnsmasq with `dhcp-authoritative`: it goes by the client identifier,
/// does not reserve what it offers, and confirms a free address for a client that it does not know.
struct DHCPServer {
    /// Short enough that each lease has to be renewed within a run.
    static let leaseTime = Duration.seconds(180)
    /// The addresses that the server leases.
    static let network = "192.168.1.128/25"
    private static let addresses = (0xC0A8_0180..<0xC0A8_01FF as Range<UInt32>).map(IPv4Address.init(rawValue:))
    private static let hardwareAddress = MACAddress(rawValue: 0x0200_0000_00FE)

    private var leases: [[UInt8]: (address: IPv4Address, until: Instant)] = [:]
    private var declined: Set<IPv4Address> = []

    /// The addresses whose leases have not expired.
    func leased(at now: Instant) -> Set<IPAddress> {
        Set(leases.values.filter { now < $0.until }.map { .v4($0.address) })
    }

    /// Handles a client's message. Returns the reply, if there is one.
    mutating func answer(_ question: Message, at now: Instant) -> Frame? {
        guard let client = question[.clientIdentifier], let kind = question.kind else { return nil }
        leases = leases.filter { now < $0.value.until }
        let (own, wish) = (leases[client]?.address, question[.requestedAddress].flatMap(IPv4Address.init(option:)))
        let taken = declined.union(leases.values.map(\.address))
        let free = Self.addresses.filter { !taken.contains($0) }
        let freeWish = wish.flatMap { free.contains($0) ? $0 : nil }
        switch kind {
        case .discover:
            let start = Self.addresses[Int(question.clientHardwareAddress.rawValue % UInt64(Self.addresses.count))]
            let offer = own ?? freeWish ?? free.first { $0 >= start } ?? free.first
            return offer.map { reply(.offer, of: $0, to: question) }
        case .request:
            // A request for an offer replaces the client's lease. Any other must be for the address that it has.
            let isForOffer = question.serverIdentifier != nil
            guard let wish, wish == own || freeWish != nil && (own == nil || isForOffer) else {
                return reply(.nak, of: .unspecified, to: question)
            }
            leases[client] = (wish, now.advanced(by: Self.leaseTime))
            return reply(.ack, of: wish, to: question)
        case .decline:
            if let wish { declined.insert(wish) }
            if wish == own { leases[client] = nil }
        case .release where question.clientAddress == own:
            leases[client] = nil
        default:
            break
        }
        return nil
    }

    private func reply(_ kind: Message.Kind, of address: IPv4Address, to question: Message) -> Frame {
        let seconds = IPv4Address(rawValue: UInt32(Self.leaseTime.components.seconds)).option
        let message = Message(
            operation: .reply, transactionID: question.transactionID, isBroadcast: true, yourAddress: address,
            clientHardwareAddress: question.clientHardwareAddress,
            options: [
                Option(.messageType, [kind.rawValue]), Option(.serverIdentifier, Client.gateway.option),
                Option(.leaseTime, seconds),
            ])
        return Frame(
            destination: .broadcast, source: Self.hardwareAddress, sourceAddress: Client.gateway,
            destinationAddress: .limitedBroadcast, sourcePort: Frame.serverPort, destinationPort: Frame.clientPort,
            message: message)
    }
}
