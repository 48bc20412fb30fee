import Testing

@testable import System

@Suite struct CodeLockTests {
    @Test func theProgramAndTheLibrariesOfAFailoverComeFirstAndNoHeapIsLocked() {
        let maps = """
            1000-3000 r-xp 00000000 08:01 11     /usr/bin/lbd (deleted)
            3000-4000 rw-p 00002000 08:01 11     /usr/bin/lbd (deleted)
            4000-5000 rw-p 00000000 00:00 0      [heap]
            5000-6000 rw-p 00000000 00:00 0
            6000-7000 r-xp 00000000 08:01 12     /usr/lib/aarch64-linux-gnu/libcurl.so.4.8.0
            7000-8000 ---p 00001000 08:01 13     /usr/lib/aarch64-linux-gnu/libc.so.6
            8000-9000 r-xp 00002000 08:01 13     /usr/lib/aarch64-linux-gnu/libc.so.6
            9000-a000 r--s 00000000 08:01 14     /usr/lib/udev/hwdb.bin
            """
        #expect(
            CodeLock.mappings(in: maps) == [
                .init(range: 0x1000..<0x3000, isEssential: true), .init(range: 0x3000..<0x4000, isEssential: true),
                .init(range: 0x8000..<0x9000, isEssential: true), .init(range: 0x6000..<0x7000, isEssential: false),
            ])
    }
}
