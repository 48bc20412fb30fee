public import Wire

extension Filter {
    /// A program that accepts the replies that a `Resolver` waits for, and little else: ARP replies, or neighbour
    /// advertisements. It also accepts ARP requests for addresses in `ranges`.
    public static func answers(of family: AddressFamily, andRequestsFor ranges: [AddressRange] = []) -> Filter {
        switch family {
        case .ipv4 where ranges.isEmpty: replies
        // The last instruction drops the frame.
        case .ipv4: Filter(instructions: replies.instructions.dropLast() + Filter(for: ranges).instructions)
        case .ipv6: advertisements
        }
    }

    private static let advertisements = Filter(
        instructions: dropUnlessNDP(types: [NeighborAdvertisement.type]) + [returning(NeighborFrame.maximumLength)])

    private static let replies: Filter = {
        let lengthsAndReply = UInt32(Packet.addressLengths) << 16 | UInt32(Packet.Operation.reply.rawValue)
        return Filter(
            instructions: expect(Code.loadHalfWord, Offset.etherType, UInt32(EthernetFrame.etherType), elseSkip: 5)
                + expect(Code.loadWord, Offset.hardwareAndProtocolType, Packet.ethernetAndIPv4, elseSkip: 3)
                + expect(Code.loadWord, Offset.lengthsAndOperation, lengthsAndReply, elseSkip: 1)
                + [returning(EthernetFrame.length), returning(0)])
    }()
}
