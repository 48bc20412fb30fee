import EventLoop
import Foundation
import Testing
import Wire

@Suite struct HeapTrimmerTests {
    /// How many of the `blocks` are in memory. The process's total would include what other tests allocate meanwhile.
    private func residentCount(_ blocks: [UnsafeMutableRawPointer]) -> Int {
        let pageSize = sysconf(Int32(_SC_PAGESIZE))
        return blocks.count { block in
            var state: UInt8 = 0
            return mincore(block - Int(bitPattern: block) % pageSize, 1, &state) == 0 && state & 1 == 1
        }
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
        let before = residentCount(blocks)

        let loop = try Loop()
        let trimmer = try HeapTrimmer(loop: loop, period: .milliseconds(1))
        try loop.turn()
        withExtendedLifetime(trimmer) {}
        #expect(residentCount(blocks) < before / 2)
    }
}
