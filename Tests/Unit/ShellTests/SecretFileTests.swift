import Testing

@testable import Shell

@Suite struct SecretFileTests {
    /// Whatever form the files of two nodes have, each accepts what the other sends with.
    @Test func nodesUnderstandEachOtherWhateverTheFormOfTheirSecret() throws {
        var saved: [[UInt8]] = [Array("tea\n".utf8)]
        saved += ["\u{FEFF}tea", "\u{FEFF}tea\n"].map { Array($0.utf8) }
        // UTF-16, as PowerShell writes it.
        saved += ["tea", "tea\r\n"].map { [0xFF, 0xFE] + $0.utf8.flatMap { [$0, 0] } }
        let files = saved.compactMap { SecretFile($0) }
        #expect(files.count == 5)
        for file in files {
            #expect(files.allSatisfy { file.secret == $0.secret || file.otherForms.contains($0.secret) })
        }
        #expect(files.first?.secret == Array("tea".utf8))
        #expect(SecretFile([0xFF, 0xFE, 0x0A, 0x00]) == nil && SecretFile([0x0A]) == nil)
        let random = try #require(SecretFile([0x80, 0x0D, 0x81, 0x0A]))
        #expect(random.secret == [0x80, 0x0D, 0x81] && random.otherForms.isEmpty)
    }
}
