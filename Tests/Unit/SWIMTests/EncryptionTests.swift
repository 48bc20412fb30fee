import Testing
import Wire

@testable import SWIM

@Suite struct EncryptionTests {
    private static let hello = Message.user(Array("hello".utf8))
    private static let digits = Array("0123456789abcdef".utf8)
    private static let nonce = Array<UInt8>(0..<12)

    private static func key(_ count: Int) throws -> Key { try Key(Array((digits + digits).prefix(count))) }

    private static func codec(_ count: Int, others: [Key] = []) throws -> Codec {
        Codec(keyring: Keyring(try key(count), others: others))
    }

    /// "hello" as memberlist 0.2.2 has encrypted it.
    struct Vector: Sendable {
        let version: UInt8
        let keyBytes: Int
        let sealed: String
    }

    static let vectors = [
        Vector(
            version: 0, keyBytes: 16,
            sealed: "006f2bde4d3d190da63901a4a7d3a629fa9a1b097a2dfc41ba9207db11a130417b5591e014ba586f672f15d7cc"),
        Vector(
            version: 1, keyBytes: 16, sealed: "01adbf77f57e4ee70746cdc23661208903c5afdbe917f00da555444001f6563ced58af"),
        Vector(
            version: 0, keyBytes: 24,
            sealed: "00b8e979967db7c36fe71269b1d71e0881ec3c868e7f53503a4888ba40c36c96897639a2d9f17454c69a3c620d"),
        Vector(
            version: 0, keyBytes: 32,
            sealed: "00bcdb1a90dac4c8a8f32d24d02f657bcd0dcfdc91f30d764b88d96712afd6c563c04f1b34a6137b0958fca44f"),
        Vector(
            version: 1, keyBytes: 32, sealed: "01538e82cd0711accea50b484965ee129d20edce22647d8317716c949f7f92b495ba4d"),
    ]

    @Test(arguments: vectors)
    func whatMemberlistSealedIsOpened(vector: Vector) throws {
        let codec = try Self.codec(vector.keyBytes)
        let datagram = bytes(vector.sealed)
        #expect(try codec.decode(datagram[...]).messages == [Self.hello])
        if vector.version == 1 {
            let nonce = bytes(vector.sealed)[1..<13]
            #expect(try codec.encode([Self.hello], nonce: Array(nonce)) == datagram)
        }
        for count in 0..<datagram.count {
            #expect(throws: SWIMError.self) { try codec.decode(datagram.prefix(count)) }
        }
        for index in datagram.indices {
            var changed = datagram
            changed[index] ^= 0x04
            #expect(throws: SWIMError.self) { try codec.decode(changed[...]) }
        }
    }

    @Test func anyOfSeveralKeysOpens() throws {
        let both = try Self.codec(32, others: [Self.key(16), Self.key(24)])
        for count in [16, 24, 32] {
            let datagram = try Self.codec(count).encode([Self.hello], nonce: Self.nonce)
            #expect(try both.decode(datagram[...]).messages == [Self.hello])
        }
        let datagram = try both.encode([Self.hello], nonce: Self.nonce)
        #expect(try datagram == Self.codec(32).encode([Self.hello], nonce: Self.nonce))
        #expect(throws: SWIMError.notDecryptable) { try Self.codec(16).decode(datagram[...]) }
    }

    /// A ping's type is encryption's version 0, and an indirect ping's is version 1.
    @Test(arguments: MessageTests.vectors)
    func whatIsNotEncryptedIsRefused(vector: MessageTests.Vector) throws {
        let codec = try Self.codec(32)
        let isTaken = vector.bytes[0] <= 1 && vector.bytes.count >= 29
        #expect(throws: isTaken ? SWIMError.notDecryptable : .notEncrypted) { try codec.decode(vector.bytes[...]) }
        for wrapped in [
            try Codec().encode([vector.message, vector.message], nonce: []),
            try Codec().encode([vector.message], nonce: [], hasChecksum: true),
        ] {
            #expect(throws: SWIMError.notEncrypted) { try codec.decode(wrapped[...]) }
        }
    }

    @Test func withoutAKeyNothingEncryptedIsRead() throws {
        for vector in Self.vectors {
            #expect(throws: SWIMError.isEncrypted) { try Codec().decode(bytes(vector.sealed)[...]) }
        }
    }

    /// A padding of 0, of 17, of more than there is, and one whose bytes differ.
    @Test(arguments: ["01020300", String(repeating: "11", count: 17), "0505", "0868656c6c6f 02 03 03"])
    func aPaddingThatIsNoneIsRefused(hex: String) throws {
        let codec = try Self.codec(16)
        let keyring = try #require(codec.keyring)
        var sealed = try keyring.seal(bytes(hex), nonce: Self.nonce, additionalData: [])
        sealed[0] = 0
        #expect(throws: SWIMError.invalid(field: "the padding")) { try codec.decode(sealed[...]) }
    }

    @Test func aGroupWithALabelIsRefused() {
        let labelled = bytes("f4 03 746561 0868656c6c6f")
        #expect(throws: SWIMError.unknownMessage(type: 244)) { try Codec().decode(labelled[...]) }
        #expect(throws: SWIMError.notEncrypted) { try Self.codec(32).decode(labelled[...]) }
    }

    // MARK: Keys

    /// The beginning of the secret, filled up with SHA-256 of nothing.
    @Test func keysAsMetalLBMakesThem() {
        #expect(
            Key(secret: "lab".utf8, .aes128).bytes == bytes("6c6162 e3b0c44298fc1c149afbf4c899"))
        #expect(
            Key(secret: "lab".utf8, .aes256).bytes
                == bytes("6c6162 e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b78"))
        let long = (0..<172).map { UInt8($0) }
        #expect(Key(secret: long, .aes128).bytes == Array(0..<16))
        #expect(Key(secret: long, .aes256).bytes == Array(0..<32))
    }

    @Test func aKeyHasOneOfThreeLengths() {
        for count in 0...40 where ![16, 24, 32].contains(count) {
            #expect(throws: SWIMError.invalidKeyLength(count)) { try Key(Array(repeating: 1, count: count)) }
        }
    }

    @Test func aKeyIsNotShown() throws {
        let keyring = Keyring(try Self.key(16), others: [try Self.key(32)])
        #expect("\(keyring)".contains("a key of 16 bytes"))
        #expect(!"\(keyring)".contains("48, 49"))
    }

    @Test func aNonceHasTwelveBytes() throws {
        let codec = try Self.codec(16)
        #expect(throws: SWIMError.notEncryptable("a GCM nonce has 12 bytes, not 11")) {
            try codec.encode([Self.hello], nonce: Array(repeating: 0, count: 11))
        }
    }
}
