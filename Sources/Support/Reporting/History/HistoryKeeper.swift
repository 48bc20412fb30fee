import EventLoop
import Model
import System
import Wire

/// Keeps the history in the state folder, and spares the SD card: it writes at most once a minute.
package final class HistoryKeeper {
    /// The most bytes of a file that is read.
    private static let limitBytes = 1 << 20

    /// The notices that are worth a line: most of them end what an earlier warning told.
    private static let notices: Set<Record.MessageID> = [
        .started, .stopping, .serverReachable, .memberLeft, .reconnected, .contested,
        .peeringUp, .checkPassed, .proxyHealthy, .poolsInForce, .networkChanged, .addressUsedElsewhere,
    ]

    private let folder: String
    private let loop: Loop
    private let delay: Duration
    private let pause: Duration
    private let write: (_ path: String, _ contents: [UInt8]) -> Void
    private var history: History
    private var timer: Timer?
    private var writtenAt: Instant?
    private var unsavedIncidents: [UInt8]?

    /// What happened last, the oldest first.
    package var entries: [HistoryEntry] { history.entries }

    /// Continues the history in `folder`, which is created if it is missing. `write` writes a file.
    ///
    /// - Parameters:
    ///   - delay: how long an entry waits to be written at least, since others may follow.
    ///   - pause: how much time there is between two writes at least.
    package init(
        folder: String, loop: Loop, delay: Duration = .seconds(5), pause: Duration = .seconds(60),
        write: @escaping (_ path: String, _ contents: [UInt8]) -> Void
    ) {
        self.folder = folder
        self.loop = loop
        self.delay = delay
        self.pause = pause
        self.write = write
        try? Folder.make(folder, mode: 0o700)
        let paths = (0..<History.fileCount).map { "\(folder)/\($0).json" }
        history = History(files: paths.compactMap { try? File.read($0, limit: Self.limitBytes) })
        timer = try? loop.timer(slack: delay / 5) { [unowned self] in save() }
    }

    /// Records that addresses got another owner.
    package func recordMove(_ move: Move) {
        let age = move.at.duration(to: loop.now).components.seconds
        append(HistoryEntry(move, time: WallClock.now - Int(age)))
    }

    /// Records a line of the journal, if it belongs here. `id` is nil for a line of the Shell's.
    func recordLogLine(_ priority: Record.Priority, _ text: String, _ id: Record.MessageID?) {
        // The incident says it once. A stall is no incident.
        if let id, id != .nodeStalled, Record.nodeWarnings.contains(id) { return }
        let kind: HistoryEntry.Kind
        switch priority {
        case .error: kind = .error
        case .warning: kind = .warning
        case .notice where id.map(Self.notices.contains) ?? true: kind = .notice
        case .notice, .info: return
        }
        append(HistoryEntry(kind, text, time: WallClock.now))
    }

    /// What `keep(incidents:)` has last written, in this process or an earlier one.
    package func readIncidents() -> [UInt8]? { try? File.read(incidentsPath, limit: 8 * Self.limitBytes) }

    /// Replaces the file with the incidents, at the next write.
    package func keep(incidents contents: [UInt8]) {
        scheduleWrite()
        unsavedIncidents = contents
    }

    private var incidentsPath: String { "\(folder)/incidents.json" }
    private var isUnsaved: Bool { history.isUnsaved || unsavedIncidents != nil }

    private func append(_ entry: HistoryEntry) {
        scheduleWrite()
        history.append(entry)
    }

    private func scheduleWrite() {
        guard !isUnsaved else { return }
        let soon = loop.now.advanced(by: delay)
        timer?.arm(at: max(soon, writtenAt?.advanced(by: pause) ?? soon))
    }

    /// Writes what is not written yet.
    package func save() {
        guard isUnsaved else { return }
        if let contents = unsavedIncidents.take() { write(incidentsPath, contents) }
        for (number, contents) in history.drainUnsaved() { write("\(folder)/\(number).json", contents) }
        writtenAt = loop.now
    }
}
