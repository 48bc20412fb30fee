import Config
import EventLoop
internal import Glibc
import Model
import Reporting
import Shell

/// `lbd run`: the daemon.
enum Run {
    /// Serves until a signal ends it. Returns the exit status.
    static func run(configuration path: String?) -> Int32 {
        let configuration: Configuration
        do {
            configuration = try Configuration.load(path)
        } catch {
            reportStartFailure(error.diagnostics.map(\.description), .settingsRefused, errno: EINVAL)
            return ExitStatus.badConfiguration
        }
        do {
            return try Daemon(configuration).run(settingsAt: path)
        } catch {
            reportStartFailure(["\(error)"], .cannotStart, errno: error.code)
            return ExitStatus.unavailable
        }
    }

    /// Reports why the daemon cannot start: all lines in the journal, and the first one in `systemctl status`.
    private static func reportStartFailure(_ lines: [String], _ id: MessageID, errno: Int32) {
        let journal = Journal()
        for line in lines {
            journal.send(priority: Record.Priority.error.rawValue, message: line, messageID: id.rawValue)
        }
        ServiceManager.failed(lines.first ?? "", errno: errno)
        // The service manager ignores messages from a process that has ended by the time it reads them.
        ServiceManager.synchronize(within: .seconds(1))
    }
}
