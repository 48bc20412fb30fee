import Foundation
import TestStatus
import Testing
import Varlink
import Wire

@testable import Model
@testable import Reporting

/// Text from users in `lbd status`, its JSON and its history.
@Suite struct PrintableStatusTests {
    private let odd = "a\u{1b}\r\n\u{9b}\u{202e}b"
    private let long = String(repeating: "x", count: 400_000) + ": the cure"

    private func status(with text: String) throws -> NodeStatus {
        var status = try NodeStatus(json: NodeStatus.busyJSON)
        (status.leader, status.problems, status.notes, status.bypassProblem) = (odd, [text], [text], text)
        status.trafficWarnings = [text]
        status.lastError?.message = "last " + text
        status.hostAddresses?[0].checks[0].reason = text
        status.services[1].problem = text
        status.services[1].outage = Overview.Outage(.noAddress, cause: text, advice: text, command: text)
        status.others = [Overview.Other(namespace: "a", name: "b", addresses: [], reason: text)]
        status.forwards = [.init(service: "a/b", state: .failed, reason: text)]
        status.pools[0].name = odd
        status.members[1].problem = text
        status.peers[1].lastError = text
        return status
    }

    private func isPlain(_ text: String) -> Bool { text.utf8.allSatisfy { (0x20..<0x7f).contains($0) || $0 == 0xa } }

    @Test func theTableEscapesOnce() throws {
        let text = StatusTable.text(of: try status(with: odd))
        #expect(isPlain(text) && text.contains(#"Problem: a\u{1b}\u{d}\u{a}\u{9b}\u{202e}b"#))
        #expect(!text.contains("\n\\u{9b}") && !text.contains(#"\\"#))
    }

    @Test func theTableCutsCellsAndRemarks() throws {
        var status = try status(with: long)
        status.pools[0].name = long
        #expect(StatusTable.text(of: status).utf8.count < 25_000)
    }

    @Test func jsonKeepsTheValues() throws {
        let status = try status(with: odd)
        let (json, reply) = (Console.json(status), Array(Reply(status.withShortMessages).message.dropLast()))
        #expect(isPlain(json) && isPlain(String(decoding: reply, as: UTF8.self)))
        #expect(try NodeStatus(json: json) == status)
        #expect(try Reply.parameters(NodeStatus.self, in: reply) == status)
    }

    @Test func jsonCutsMessagesButNoNames() throws {
        var status = try status(with: long)
        #expect(Console.json(status.withShortMessages).utf8.count < 40_000)
        #expect(status.withShortMessages.services[1].problem?.hasSuffix(": the cure") == true)
        status.pools[0].name = long
        #expect(status.withShortMessages.pools == status.pools)
    }

    /// A file of more than 1 MiB would not be read after a restart.
    @Test func theHistoryStaysSmall() throws {
        var history = History(files: [])
        for time in 0..<History.fileLength {
            history.append(HistoryEntry(.warning, "\(time)\(odd)\(long)", time: time))
        }
        let file = try #require(history.drainUnsaved().first).contents
        #expect(file.count < 1 << 19 && !file.contains(0x9b))
        #expect(History(files: [file]).entries == history.entries)
        let text = HistoryText.text(of: [history.entries[0]])
        #expect(text.contains(#"0a\u{1b}\u{d}\u{a}\u{9b}\u{202e}b"#) && text.hasSuffix("cure"))
    }
}
