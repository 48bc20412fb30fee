internal import Glibc
internal import Wire

/// Where the daemon's lines go. If standard error is the journal, they go to journald with their fields (its native
/// protocol, systemd.journal-fields(7)), else to standard error as plain lines. Never waits: if the receiver is full, a
/// line is dropped.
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
        var datagram = ByteWriter(capacity: 512)
        Self.append("PRIORITY", "\(priority)", to: &datagram)
        Self.append("SYSLOG_IDENTIFIER", "lbd", to: &datagram)
        Self.append("MESSAGE", message, to: &datagram)
        if let messageID { Self.append("MESSAGE_ID", messageID, to: &datagram) }
        for field in fields { Self.append(field.name, field.value, to: &datagram) }
        _ = socket.send(datagram.bytes)
    }

    /// Appends a field of the native protocol: `NAME=value`. If the value contains a line break, the field is the name
    /// on a line of its own, a 64-bit little-endian length and the value.
    private static func append(_ name: String, _ value: String, to datagram: inout ByteWriter) {
        datagram.write(name.utf8)
        if value.utf8.contains(UInt8(ascii: "\n")) {
            datagram.write(CollectionOfOne(UInt8(ascii: "\n")))
            datagram.write(UInt64(value.utf8.count).byteSwapped)
        } else {
            datagram.write(CollectionOfOne(UInt8(ascii: "=")))
        }
        datagram.write(value.utf8)
        datagram.write(CollectionOfOne(UInt8(ascii: "\n")))
    }

    private func writeToStandardError(_ message: String) {
        var standardError = pollfd(fd: STDERR_FILENO, events: Int16(POLLOUT), revents: 0)
        guard poll(&standardError, 1, 0) == 1, standardError.revents & Int16(POLLOUT) != 0 else { return }
        let line = Array((message + "\n").utf8)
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
