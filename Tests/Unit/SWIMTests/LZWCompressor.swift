@testable import SWIM

/// lbd only reads compressed messages. The tests write them as memberlist does.
extension Compression {
    /// Compresses `message`. The result begins with the type.
    static func compress(_ message: [UInt8]) -> [UInt8] {
        var writer = MessagePackWriter(capacity: message.count + 16)
        writer.write(type: .compressed)
        writer.write(fieldCount: 2)
        // LZW; there is no other.
        writer.write("Algo", 0 as UInt64)
        writer.write("Buf", LZW.compress(message[...]))
        return writer.bytes
    }
}

extension LZW {
    /// Compresses `text`. The codes are the same as Go's.
    static func compress(_ text: ArraySlice<UInt8>) -> [UInt8] {
        var compressor = LZWCompressor(textLength: text.count)
        for byte in text { compressor.append(byte) }
        return compressor.finish()
    }
}

/// The state of `LZW.compress` for one text.
private struct LZWCompressor {
    private var output: [UInt8] = []
    private var held: UInt32 = 0
    private var heldCount = 0

    /// The code of the longest known sequence at the end of the text so far; nil at the beginning.
    private var code: UInt32?
    private var width = LZW.minimumWidth
    /// The code that was assigned last.
    private var lastCode = LZW.endCode
    /// The known sequences, as a hash table with open addressing. An entry is (code of all but the last byte << 8 |
    /// last byte) << 12 | code; 0 is a free place.
    private var table: [UInt32]

    /// Begins a text of `textLength` bytes. The table is no larger than such a text needs.
    init(textLength: Int) {
        var size = 16
        while size < 2 * textLength, size < 1 << (LZW.maximumWidth + 2) { size *= 2 }
        table = Array(repeating: 0, count: size)
        output.reserveCapacity(textLength / 2 + 8)
        write(UInt32(LZW.clearCode))
    }

    mutating func append(_ byte: UInt8) {
        guard let code else {
            self.code = UInt32(byte)
            return
        }
        let key = code << 8 | UInt32(byte)
        let place = place(of: key)
        if table[place] != 0 {
            self.code = table[place] & 0xFFF
            return
        }
        write(code)
        self.code = UInt32(byte)
        if advance() {
            table[place] = key << 12 | UInt32(lastCode)
        }
    }

    /// Ends the text and returns its codes.
    mutating func finish() -> [UInt8] {
        if let code {
            write(code)
            _ = advance()
        }
        write(UInt32(LZW.endCode))
        if heldCount > 0 {
            output.append(UInt8(truncatingIfNeeded: held))
        }
        return output
    }

    private func place(of key: UInt32) -> Int {
        let mask = table.count - 1
        var place = Int((key &* 0x9E37_79B1) >> 12) & mask
        while table[place] != 0, table[place] >> 12 != key { place = (place + 1) & mask }
        return place
    }

    /// Moves on to the next code. If there is none left, clears the table and returns false.
    private mutating func advance() -> Bool {
        lastCode += 1
        if lastCode == 1 << width {
            width += 1
        }
        guard lastCode == (1 << LZW.maximumWidth) - 1 else { return true }
        write(UInt32(LZW.clearCode))
        width = LZW.minimumWidth
        lastCode = LZW.endCode
        for index in table.indices { table[index] = 0 }
        return false
    }

    private mutating func write(_ code: UInt32) {
        held |= code << UInt32(heldCount)
        heldCount += width
        while heldCount >= 8 {
            output.append(UInt8(truncatingIfNeeded: held))
            held >>= 8
            heldCount -= 8
        }
    }
}
