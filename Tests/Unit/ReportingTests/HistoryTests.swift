import EventLoop
import Foundation
import Model
import TestTier
import Testing
import Wire

@testable import Reporting

/// What happened, as it is kept on the SD card.
@Suite struct HistoryTests {
    private static func entry(_ number: Int) -> HistoryEntry {
        HistoryEntry(.warning, "number \(number)", time: number)
    }

    private static func filled(_ count: Int) -> History {
        var history = History(files: [])
        for number in 0..<count { history.append(entry(number)) }
        return history
    }

    /// The files after all of `history` was saved step by step.
    private static func files(_ count: Int, step: Int) -> [Int: [UInt8]] {
        var history = History(files: [])
        var files: [Int: [UInt8]] = [:]
        for number in 0..<count {
            history.append(entry(number))
            guard number % step == 0 || number == count - 1 else { continue }
            for (number, contents) in history.drainUnsaved() { files[number] = contents }
        }
        return files
    }

    @Test(.slow, arguments: [1, 99, 100, 101, 999, 1_000, 1_001, 1_100, 3_333])
    func whatWasSavedIsReadWhole(count: Int) {
        for step in [1, 7, 250] {
            let files = Self.files(count, step: step)
            #expect(files.count <= History.fileCount)
            let read = History(files: files.values.shuffled())
            #expect(read.entries == Self.filled(count).entries, "\(count) entries, saved each \(step)")
        }
    }

    @Test func oneMoreEntryCostsOneSmallFile() throws {
        var history = Self.filled(950)
        #expect(history.drainUnsaved().count == 10)
        history.append(Self.entry(950))
        let changed = history.drainUnsaved()
        #expect(changed.map(\.number) == [9])
        #expect(try #require(changed.first).contents.count < 8_192)
        #expect(history.drainUnsaved().isEmpty)
    }

    /// Each write costs the SD card something, however much happens.
    @Test func itIsWrittenAtMostOnceInAPause() throws {
        let loop = try Loop()
        let folder = FileManager.default.temporaryDirectory.appendingPathComponent("lbd-\(UUID().uuidString)")
        defer { try? FileManager.default.removeItem(at: folder) }
        let (delay, pause) = (Duration.milliseconds(20), Duration.milliseconds(200))
        var writtenAt: [Instant] = []
        let keeper = HistoryKeeper(folder: folder.path, loop: loop, delay: delay, pause: pause) { _, contents in
            #expect(!contents.isEmpty)
            writtenAt.append(loop.now)
            if writtenAt.count == 4 { loop.exit(0) }
        }
        let start = loop.now
        var number = 0
        var timer: EventLoop.Timer?
        timer = try loop.timer {
            number += 1
            keeper.recordLogLine(.warning, "number \(number)", nil)
            timer?.arm(at: loop.now.advanced(by: .milliseconds(20)))
        }
        timer?.arm(at: start)
        #expect(try loop.run() == 0)
        timer = nil
        #expect(start.duration(to: writtenAt[0]) >= delay)
        for (earlier, later) in zip(writtenAt, writtenAt.dropFirst()) {
            #expect(earlier.duration(to: later) >= pause)
        }
    }

    @Test func itGoesOnWhereItEnded() {
        var files = Self.files(1_234, step: 50)
        var history = History(files: Array(files.values))
        for number in 1_234..<1_300 { history.append(Self.entry(number)) }
        for (number, contents) in history.drainUnsaved() { files[number] = contents }
        #expect(History(files: Array(files.values)).entries == Self.filled(1_300).entries)
    }

    @Test func whatRepeatsIsCounted() throws {
        var history = History(files: [])
        for second in [5, 6, 9] { history.append(HistoryEntry(.warning, "no answer", time: second)) }
        #expect(history.entries.count == 1)
        let entry = try #require(history.entries.first)
        #expect(entry.times == 3 && entry.time == 9)
        #expect(HistoryText.text(of: [entry]).hasSuffix("! no answer (3 times)"))
    }

    @Test func damagedFilesAreLeftOut() {
        var files = Self.files(300, step: 300)
        files[1] = Array(#"{"entries":[{"text":7}],"first":100}"#.utf8)
        let largest = #"{"entries":[{"kind":"notice","text":"x","time":1}],"first":9223372036854775807}"#
        let read = History(files: Array(files.values) + [[], Array("null".utf8), Array(largest.utf8)])
        #expect(read.entries.count == 200 && read.entries.last == Self.entry(299))
    }
}
