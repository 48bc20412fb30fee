/// The checksum of RFC 1071; 0 if `bytes` include the right one.
public func internetChecksum(of bytes: ArraySlice<UInt8>) -> UInt16 {
    var sum: UInt64 = 0
    for (offset, byte) in bytes.enumerated() { sum += UInt64(byte) << (offset % 2 == 0 ? 8 : 0) }
    while sum > 0xFFFF { sum = sum >> 16 + sum & 0xFFFF }
    return ~UInt16(sum)
}
