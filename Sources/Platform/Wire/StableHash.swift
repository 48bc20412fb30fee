/// FNV-1a of `bytes`. Unlike `hashValue` it is the same in every process. It is no defence against an attacker.
package func stableHash(_ bytes: [UInt8]) -> UInt64 {
    bytes.reduce(0xCBF2_9CE4_8422_2325) { ($0 ^ UInt64($1)) &* 0x100_0000_01B3 }
}
