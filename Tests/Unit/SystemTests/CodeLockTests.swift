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
            CodeLock.mappings(in: maps, unused: 0..<0) == [
                .init(range: 0x1000..<0x3000, isEssential: true), .init(range: 0x3000..<0x4000, isEssential: true),
                .init(range: 0x8000..<0x9000, isEssential: true), .init(range: 0x6000..<0x7000, isEssential: false),
            ])
    }

    @Test func anUnusedLibraryKeepsOnlyThePagesThatMayHaveChanged() {
        let maps = """
            1000-2000 r-xp 00000000 08:01 11     /usr/bin/lbd
            2000-3000 r--p 00000000 08:01 12     /usr/lib/libgnutls.so.30
            3000-4000 r-xp 00001000 08:01 12     /usr/lib/libgnutls.so.30
            4000-5000 r--p 00002000 08:01 12     /usr/lib/libgnutls.so.30
            5000-6000 rw-p 00003000 08:01 12     /usr/lib/libgnutls.so.30
            6000-7000 r-xp 00001000 08:01 13     /usr/lib/libssl.so.3
            """
        let spent = CodeLock.mappings(in: maps, unused: 0..<0).filter(\.isSpent)
        #expect(spent.map(\.range) == [0x2000..<0x3000, 0x3000..<0x4000])
    }

    @Test func whatTheDaemonNeverUsesIsNotRead() {
        let maps = """
            1000-3000 r--p 00000000 08:01 11     /usr/bin/lbd
            3000-8000 r-xp 00002000 08:01 11     /usr/bin/lbd
            """
        #expect(
            CodeLock.mappings(in: maps, unused: 0x2000..<0x5000) == [
                .init(range: 0x1000..<0x2000, isEssential: true), .init(range: 0x5000..<0x8000, isEssential: true),
                .init(range: 0x2000..<0x3000, isEssential: false), .init(range: 0x3000..<0x5000, isEssential: false),
            ])
    }
}
