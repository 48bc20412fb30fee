public import Wire

extension Filter {
    /// The most ranges that a program compares with; if there are more, the nearest ones are joined.
    private static let maximumConflictRanges = 60

    /// A program that accepts the frames of hosts that use an address in `ranges`: ARP packets with such a sender
    /// address, or neighbour advertisements with such a target. With `probesToo` it also accepts probes for one: ARP
    /// packets without a sender address, or neighbour solicitations, with such a target. It may accept a few more,
    /// never fewer.
    public static func conflictDetection(
        of family: AddressFamily, in ranges: [AddressRange], includingProbes probesToo: Bool
    ) -> Filter {
        switch family {
        case .ipv4:
            Filter(
                instructions: arpConflictProgram(
                    in: joinNearestRanges(mergedIPv4Ranges(ranges), limit: maximumConflictRanges), probesToo))
        case .ipv6:
            Filter(
                instructions: dropUnlessNDPAdvertisement(orSolicitation: probesToo)
                    + programAcceptingNDPTargets(in: ranges))
        }
    }

    private static func arpConflictProgram(in ranges: [ClosedRange<UInt32>], _ probesToo: Bool) -> [BPFInstruction] {
        // Where the comparison for packets without a sender address begins. The program ends with two returns.
        let noSender = 5 + 2 * ranges.count
        let drop = probesToo ? noSender + 3 + 2 * ranges.count : noSender
        var program: [BPFInstruction] = []
        func skip(to index: Int) -> UInt8 { UInt8(index - program.count - 1) }
        func expect(_ code: UInt16, _ offset: UInt32, _ value: UInt32) {
            program.append(BPFInstruction(code: code, operand: offset))
            program.append(BPFInstruction(code: Code.jumpIfEqual, jumpFalse: skip(to: drop), operand: value))
        }
        func compare(elseTo next: Int) {
            for range in ranges {
                program.append(
                    BPFInstruction(
                        code: Code.jumpIfGreaterOrEqual, jumpFalse: skip(to: next), operand: range.lowerBound))
                program.append(
                    BPFInstruction(code: Code.jumpIfGreater, jumpFalse: skip(to: drop + 1), operand: range.upperBound))
            }
        }
        expect(Code.loadHalfWord, Offset.etherType, UInt32(EthernetFrame.etherType))
        expect(Code.loadWord, Offset.hardwareAndProtocolType, Packet.ethernetAndIPv4)
        program.append(BPFInstruction(code: Code.loadWord, operand: Offset.senderProtocolAddress))
        compare(elseTo: noSender)
        if probesToo {
            expect(Code.loadWord, Offset.senderProtocolAddress, 0)
            program.append(BPFInstruction(code: Code.loadWord, operand: Offset.targetProtocolAddress))
            compare(elseTo: drop)
        }
        program.append(BPFInstruction(code: Code.returnConstant, operand: 0))
        program.append(BPFInstruction(code: Code.returnConstant, operand: UInt32(EthernetFrame.length)))
        return program
    }

    /// Continues with neighbour advertisements, and with solicitations if `probesToo`; drops all other frames.
    private static func dropUnlessNDPAdvertisement(orSolicitation probesToo: Bool) -> [BPFInstruction] {
        let solicitation = BPFInstruction(
            code: Code.jumpIfEqual, jumpTrue: 2, operand: UInt32(NeighborSolicitation.type) << 8)
        return dropUnlessEqual(Code.loadHalfWord, Offset.etherType, UInt32(NeighborFrame.etherType))
            + dropUnlessEqual(
                Code.loadHalfWord, NeighborOffset.nextHeaderAndHopLimit,
                UInt32(NeighborFrame.icmpv6) << 8 | UInt32(NeighborFrame.hopLimit))
            + [BPFInstruction(code: Code.loadHalfWord, operand: NeighborOffset.typeAndCode)]
            + (probesToo ? [solicitation] : []) + [
                BPFInstruction(code: Code.jumpIfEqual, jumpTrue: 1, operand: UInt32(NeighborAdvertisement.type) << 8),
                BPFInstruction(code: Code.returnConstant, operand: 0),
            ]
    }
}
