public import Wire

extension Filter {
    /// The most prefixes that a program compares with; if there are more, it accepts all solicitations.
    static let maximumPrefixes = 16

    /// Where the compared fields stand in a frame with a neighbour solicitation, in bytes.
    enum NeighborOffset {
        static let nextHeaderAndHopLimit: UInt32 = 20
        static let typeAndCode: UInt32 = 54
        static let target: UInt32 = 62
    }

    /// A program that accepts neighbour solicitations (RFC 4861) for addresses in `ranges`, which may be in any order;
    /// IPv4 ranges are ignored. It compares only the bits that all addresses of a range share, so it may accept some
    /// addresses more, never fewer.
    public static func solicitations(for ranges: [AddressRange]) -> Filter {
        Filter(instructions: dropUnlessNDP(types: [NeighborSolicitation.type]) + programAcceptingNDPTargets(in: ranges))
    }

    /// Continues with neighbour discovery messages of these ICMPv6 types, and drops all other frames.
    static func dropUnlessNDP(types: [UInt8]) -> [BPFInstruction] {
        let nextHeaderAndHopLimit = UInt32(NeighborFrame.icmpv6) << 8 | UInt32(NeighborFrame.hopLimit)
        return dropUnless(halfWordAt: Offset.etherType, isOneOf: [UInt32(NeighborFrame.etherType)])
            + dropUnless(halfWordAt: NeighborOffset.nextHeaderAndHopLimit, isOneOf: [nextHeaderAndHopLimit])
            + dropUnless(halfWordAt: NeighborOffset.typeAndCode, isOneOf: types.map { UInt32($0) << 8 })
    }

    /// Accepts a target that may lie in one of `ranges`, and drops all others.
    static func programAcceptingNDPTargets(in ranges: [AddressRange]) -> [BPFInstruction] {
        let prefixes = Set(ranges.compactMap(CommonPrefix.init)).sorted { ($0.length, $0.bits) < ($1.length, $1.bits) }
        let accept = returning(NeighborFrame.maximumLength)
        let program =
            prefixes.count > maximumPrefixes
            ? [accept] : prefixes.flatMap { programMatchingNDPTarget($0, then: accept) }
        return program + [returning(0)]
    }

    /// Continues if the field has one of `values`, else drops the frame.
    private static func dropUnless(halfWordAt offset: UInt32, isOneOf values: [UInt32]) -> [BPFInstruction] {
        let jumps = values.enumerated().map { index, value in
            BPFInstruction(code: Code.jumpIfEqual, jumpTrue: UInt8(values.count - index), operand: value)
        }
        return [BPFInstruction(code: Code.loadHalfWord, operand: offset)] + jumps + [returning(0)]
    }

    /// Accepts a target with this prefix, else continues.
    private static func programMatchingNDPTarget(_ prefix: CommonPrefix, then accept: BPFInstruction)
        -> [BPFInstruction]
    {
        var program = [accept]
        // Built from the last word to the first: each step must know how many instructions to skip.
        for word in (0..<4).reversed() {
            let bits = UInt32(truncatingIfNeeded: prefix.bits >> UInt128(96 - 32 * word))
            let covered = min(max(prefix.length - 32 * word, 0), 32)
            guard covered > 0 else { continue }
            let mask = UInt32(truncatingIfNeeded: UInt64(0xFFFF_FFFF) << UInt64(32 - covered))
            var step = [BPFInstruction(code: Code.loadWord, operand: NeighborOffset.target + UInt32(4 * word))]
            if covered < 32 { step.append(BPFInstruction(code: Code.and, operand: mask)) }
            step.append(BPFInstruction(code: Code.jumpIfEqual, jumpFalse: UInt8(program.count), operand: bits & mask))
            program = step + program
        }
        return program
    }
}

/// The bits that all addresses of a range start with.
private struct CommonPrefix: Hashable {
    let bits: UInt128
    let length: Int

    /// Nil for a range of IPv4 addresses.
    init?(_ range: AddressRange) {
        guard case .v6(let first) = range.first, case .v6(let last) = range.last else { return nil }
        length = (first.rawValue ^ last.rawValue).leadingZeroBitCount
        let rest = UInt128(128 - length)
        bits = (first.rawValue >> rest) << rest
    }
}
