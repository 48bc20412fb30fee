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
            let ranges = joinNearestRanges(mergedIPv4Ranges(ranges), limit: maximumConflictRanges)
            let probeCheck = probesToo ? acceptARPProbes(for: ranges) : []
            let senderCheck = accept(Offset.senderProtocolAddress, in: ranges, remaining: probeCheck.count)
            return Filter(instructions: arpProgram(senderCheck + probeCheck))
        case .ipv6:
            let types = (probesToo ? [NeighborSolicitation.type] : []) + [NeighborAdvertisement.type]
            return Filter(instructions: dropUnlessNDP(types: types) + programAcceptingNDPTargets(in: ranges))
        }
    }

    /// The last check of an `arpProgram`: accepts packets without a sender address whose target is in `ranges`.
    private static func acceptARPProbes(for ranges: [ClosedRange<UInt32>]) -> [BPFInstruction] {
        let targetCheck = accept(Offset.targetProtocolAddress, in: ranges)
        return expect(Code.loadWord, Offset.senderProtocolAddress, 0, elseSkip: targetCheck.count) + targetCheck
    }
}
