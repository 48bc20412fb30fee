import EventLoop
import Foundation
import Testing
import Wire

@Suite struct HeapTrimmerTests {
    /// RssAnon, in bytes.
    private func anonymousBytes() throws -> Int {
        let status = try String(contentsOfFile: "/proc/self/status", encoding: .utf8)
        let line = try #require(status.split(separator: "\n").first { $0.hasPrefix("RssAnon:") })
        return try #require(Int(line.split(separator: " ")[1])) * 1024
    }

    /// A block at the heap's end keeps malloc from giving back what was freed before it.
    @Test func freeMemoryBelowTheHeapsEndIsGivenBack() throws {
        let size = 100 << 20
        let blocks = (0..<size / 1000).map { _ in
            let block = UnsafeMutableRawPointer.allocate(byteCount: 1000, alignment: 8)
            block.initializeMemory(as: UInt8.self, repeating: 1, count: 1000)
            return block
        }
        let last = UnsafeMutableRawPointer.allocate(byteCount: 1000, alignment: 8)
        defer { last.deallocate() }
        for block in blocks { block.deallocate() }
        let before = try anonymousBytes()

        let loop = try Loop()
        let trimmer = try HeapTrimmer(loop: loop, period: .milliseconds(1))
        try loop.turn()
        withExtendedLifetime(trimmer) {}
        #expect(try anonymousBytes() < before - size / 2)
    }
}
