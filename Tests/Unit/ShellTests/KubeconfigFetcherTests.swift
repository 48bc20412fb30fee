import EventLoop
import Foundation
import KubeWatch
import System
import Testing
import Wire

@testable import Shell

/// When the daemon needs another kubeconfig, and how it asks for one.
@Suite struct KubeconfigFetcherTests {
    @Test func refusedWritesCountThoughTheWatchesGoOn() {
        var acceptance = KubeconfigAcceptance()
        #expect(!acceptance.isAccepted)
        acceptance.recordWatchEvent(.synced(.service))
        #expect(acceptance.isAccepted)
        acceptance.recordWatchEvent(.interrupted(.node, reason: "500"))
        #expect(acceptance.isAccepted)
        acceptance.recordWriteOutcome(.forbidden(message: "Unauthorized"))
        #expect(!acceptance.isAccepted)
        acceptance.recordWriteOutcome(.unanswered(reason: "no answer"))
        #expect(!acceptance.isAccepted)
        acceptance.recordWriteOutcome(.done(nil))
        #expect(acceptance.isAccepted)
        acceptance.recordWatchEvent(.interrupted(.service, reason: "Unauthorized"))
        #expect(!acceptance.isAccepted)
    }

    /// The daemon's side of the socket, with a program behind it that answers at once.
    @Test func theResponseIsDelivered() throws {
        let folder = FileManager.default.temporaryDirectory.appendingPathComponent(UUID().uuidString)
        try FileManager.default.createDirectory(at: folder, withIntermediateDirectories: true)
        defer { try? FileManager.default.removeItem(at: folder) }
        let path = folder.appendingPathComponent("join").path
        let listener = try UnixListener(path: path, mode: 0o600, group: "")
        let number = listener.rawValue
        let loop = try Loop()
        let source = try loop.watch(number, for: .readable) { _ in
            let connection = accept(number, nil, nil)
            _ = send(connection, "no\n", 3, 0)
            close(connection)
        }
        var answers: [String?] = []
        let joiner = try KubeconfigFetcher(loop: loop, socket: path) { answers.append($0) }
        joiner.schedulePeriodicFetch(after: .zero)
        joiner.schedulePeriodicFetch(after: .zero)
        while answers.isEmpty { try loop.turn() }
        #expect(answers == ["no"])
        withExtendedLifetime(source) {}
        _ = consume listener
    }
}
