internal import Glibc
internal import Wire

/// Where the daemon's lines go. If standard error is the journal, they go to journald with their fields (its native
/// protocol, systemd.journal-fields(7)), else to standard error as plain lines. Never waits: if the receiver is full, a
/// line is dropped. Every text is made `printable` here.
public final class Journal {
    private let socket: JournalSocket?

    /// The journal if the service manager connected standard error to it (`JOURNAL_STREAM`), else standard error.
    public init() {
        socket = Self.isStandardErrorJournal() ? try? JournalSocket() : nil
    }

    /// Writes one line. `priority` is syslog's level, 0…7; `fields` are names and values such as `LBD_SERVICE`.
    public func send(priority: Int, message: String, messageID: String?, fields: [(name: String, value: String)] = []) {
        guard let socket else {
            writeToStandardError(message)
            return
        }
        _ = socket.send(Self.datagram(priority: priority, message: message, messageID: messageID, fields: fields))
    }

    /// An entry in the native protocol. No value has a line break, so each field is `NAME=value`.
    static func datagram(
        priority: Int, message: String, messageID: String?, fields: [(name: String, value: String)]
    ) -> [UInt8] {
        let own: [(name: String, value: String)] =
            [("PRIORITY", "\(priority)"), ("SYSLOG_IDENTIFIER", "lbd"), ("MESSAGE", message)]
            + (messageID.map { [("MESSAGE_ID", $0)] } ?? [])
        return (own + fields).flatMap { Array("\($0.name)=".utf8) + line($0.value) }
    }

    /// `text` as one line, with its end.
    static func line(_ text: String) -> [UInt8] { Array((printable(text) + "\n").utf8) }

    private func writeToStandardError(_ message: String) {
        var standardError = pollfd(fd: STDERR_FILENO, events: Int16(POLLOUT), revents: 0)
        guard poll(&standardError, 1, 0) == 1, standardError.revents & Int16(POLLOUT) != 0 else { return }
        let line = Self.line(message)
        _ = write(STDERR_FILENO, line, line.count)
    }

    /// Whether standard error is the stream that the service manager opened. `JOURNAL_STREAM` has its `DEVICE:INODE`
    /// (systemd.exec(5)), which differs if standard error was redirected since.
    private static func isStandardErrorJournal() -> Bool {
        guard let stream = getenv("JOURNAL_STREAM") else { return false }
        var status = stat()
        guard fstat(STDERR_FILENO, &status) == 0 else { return false }
        return String(cString: stream) == "\(status.st_dev):\(status.st_ino)"
    }
}
