public import Wire

/// A classic BPF program for a packet socket that lets through what is meant for addresses of given ranges and nothing
/// else, so that the rest of the network never wakes the process. It works on whole Ethernet frames.
public struct Filter: Hashable, Sendable {
    /// The program; a packet is accepted where it returns other than 0.
    public let instructions: [BPFInstruction]

    /// The most ranges that a program compares with: a jump skips at most 255 instructions, and the farthest one, from
    /// the second instruction to the one that drops, skips 8 and two for each range.
    public static let maximumRanges = 123

    /// Operations of linux/bpf_common.h.
    enum Code {
        /// BPF_LD | BPF_H | BPF_ABS: loads 2 bytes of the packet.
        static let loadHalfWord: UInt16 = 0x28
        /// BPF_LD | BPF_W | BPF_ABS: loads 4 bytes of the packet.
        static let loadWord: UInt16 = 0x20
        /// BPF_ALU | BPF_AND | BPF_K.
        static let and: UInt16 = 0x54
        /// BPF_JMP | BPF_JEQ | BPF_K.
        static let jumpIfEqual: UInt16 = 0x15
        /// BPF_JMP | BPF_JGT | BPF_K.
        static let jumpIfGreater: UInt16 = 0x25
        /// BPF_JMP | BPF_JGE | BPF_K.
        static let jumpIfGreaterOrEqual: UInt16 = 0x35
        /// BPF_RET | BPF_K: ends with the number of bytes to keep.
        static let returnConstant: UInt16 = 0x06
    }

    /// Where the compared fields stand in a frame, in bytes.
    enum Offset {
        static let destination: UInt32 = 0
        static let etherType: UInt32 = 12
        static let hardwareAndProtocolType: UInt32 = 14
        static let lengthsAndOperation: UInt32 = 18
        static let senderProtocolAddress: UInt32 = 28
        static let targetProtocolAddress: UInt32 = 38
    }

    init(instructions: [BPFInstruction]) { self.instructions = instructions }

    /// A program that accepts ARP requests for addresses in `ranges`, which may be in any order, and replies to them
    /// that are not sent to all hosts; IPv6 ranges are ignored. If more than `maximumRanges` are left after merging,
    /// the nearest ones are joined: the program then accepts a few addresses more, never fewer.
    public init(for ranges: [AddressRange]) {
        let targets = Self.joinNearestRanges(Self.mergedIPv4Ranges(ranges), limit: Self.maximumRanges)
        let targetCheck = Self.accept(Offset.targetProtocolAddress, in: targets)
        let lengths = UInt32(Packet.addressLengths) << 16
        let request = lengths | UInt32(Packet.Operation.request.rawValue)
        let reply = lengths | UInt32(Packet.Operation.reply.rawValue)
        let operationCheck = [
            BPFInstruction(code: Code.loadWord, operand: Offset.lengthsAndOperation),
            BPFInstruction(code: Code.jumpIfEqual, jumpTrue: 3, operand: request),
            BPFInstruction(code: Code.jumpIfEqual, jumpFalse: UInt8(2 + targetCheck.count), operand: reply),
            // Replies to all hosts are announcements of other nodes, and would only wake the process.
            BPFInstruction(code: Code.loadWord, operand: Offset.destination),
            BPFInstruction(code: Code.jumpIfEqual, jumpTrue: UInt8(targetCheck.count), operand: .max),
        ]
        instructions = Self.arpProgram(operationCheck + targetCheck)
    }

    /// Runs `checks` on ARP frames. Two returns follow them: the first drops the frame, the second accepts it.
    static func arpProgram(_ checks: [BPFInstruction]) -> [BPFInstruction] {
        expect(Code.loadHalfWord, Offset.etherType, UInt32(EthernetFrame.etherType), elseSkip: 2 + checks.count)
            + expect(Code.loadWord, Offset.hardwareAndProtocolType, Packet.ethernetAndIPv4, elseSkip: checks.count)
            + checks + [returning(0), returning(EthernetFrame.length)]
    }

    /// A check for `arpProgram`: accepts the frame if the address at `offset` is in one of the ascending `ranges`, else
    /// continues. `remaining` is the number of instructions between this check and the two returns.
    static func accept(_ offset: UInt32, in ranges: [ClosedRange<UInt32>], remaining: Int = 0) -> [BPFInstruction] {
        var program = [BPFInstruction(code: Code.loadWord, operand: offset)]
        for (index, range) in ranges.enumerated() {
            let later = 2 * (ranges.count - index - 1)
            let (toEnd, toAccept) = (UInt8(1 + later), UInt8(later + remaining + 1))
            // What is below this range is below all later ones.
            program.append(BPFInstruction(code: Code.jumpIfGreaterOrEqual, jumpFalse: toEnd, operand: range.lowerBound))
            program.append(BPFInstruction(code: Code.jumpIfGreater, jumpFalse: toAccept, operand: range.upperBound))
        }
        return program
    }

    /// Continues if the field has this value, else skips `count` instructions.
    static func expect(_ load: UInt16, _ offset: UInt32, _ value: UInt32, elseSkip count: Int) -> [BPFInstruction] {
        [
            BPFInstruction(code: load, operand: offset),
            BPFInstruction(code: Code.jumpIfEqual, jumpFalse: UInt8(count), operand: value),
        ]
    }

    /// Ends the program and keeps `length` bytes of the frame; 0 drops it.
    static func returning(_ length: Int) -> BPFInstruction {
        BPFInstruction(code: Code.returnConstant, operand: UInt32(length))
    }

    /// The IPv4 ranges in ascending order; those that overlap or touch are merged.
    static func mergedIPv4Ranges(_ ranges: [AddressRange]) -> [ClosedRange<UInt32>] {
        var merged: [ClosedRange<UInt32>] = []
        for range in ranges.sorted() {
            guard case .v4(let first) = range.first, case .v4(let last) = range.last else { continue }
            // The subtraction cannot underflow: if `first` is 0, the previous range starts at 0 too, and the two
            // overlap.
            if let previous = merged.last,
                first.rawValue <= previous.upperBound || first.rawValue - 1 == previous.upperBound
            {
                merged[merged.count - 1] = previous.lowerBound...max(previous.upperBound, last.rawValue)
            } else {
                merged.append(first.rawValue...last.rawValue)
            }
        }
        return merged
    }

    /// Closes the smallest gaps until at most `limit` ranges are left. `ranges` must ascend, and must not overlap or
    /// touch.
    static func joinNearestRanges(_ ranges: [ClosedRange<UInt32>], limit: Int) -> [ClosedRange<UInt32>] {
        let excess = ranges.count - limit
        guard excess > 0 else { return ranges }
        // The indexes of the ranges that are joined to the one before them.
        let closed = Set(
            ranges.indices.dropFirst().sorted { left, right in
                let leftGap = ranges[left].lowerBound - ranges[left - 1].upperBound
                let rightGap = ranges[right].lowerBound - ranges[right - 1].upperBound
                return (leftGap, left) < (rightGap, right)
            }.prefix(excess))
        var joined: [ClosedRange<UInt32>] = []
        for (index, range) in ranges.enumerated() {
            if closed.contains(index), let previous = joined.popLast() {
                joined.append(previous.lowerBound...range.upperBound)
            } else {
                joined.append(range)
            }
        }
        return joined
    }
}
