import Testing
import Wire

@testable import Shell

@Suite struct GossipSecretsTests {
    private var secrets = GossipSecrets(kept: [], takesClusterSecret: false, at: .zero)

    /// 0.7 sends with the same bytes. The last file is UTF-16.
    @Test(
        arguments: [
            ([0x74, 0x0D, 0x0A], [0x74]), ([0x80, 0x0D, 0x81, 0x0A], [0x80, 0x0D, 0x81]),
            ([0xFF, 0xFE, 0x74, 0, 0x0A, 0], [0xFF, 0xFE, 0x74, 0, 0x0A, 0]),
        ] as [([UInt8], [UInt8])])
    mutating func theSecretIsTheFileWithoutItsLastLineBreaks(file: [UInt8], secret: [UInt8]) {
        let isTaken = secrets.set(fromFile: file, at: .zero)
        #expect(isTaken && secrets.current == secret && secrets.accepted.isEmpty)
    }

    @Test mutating func anEmptyFileChangesNothing() {
        let results = [secrets.set(fromFile: [0x74], at: .zero), secrets.set(fromFile: [0x0A], at: .zero)]
        #expect(results == [true, false] && secrets.current == [0x74])
    }
}
