import Config
internal import Glibc
import Notifications

/// Sends a notification without the daemon.
package enum TestNotification {
    /// Returns why it was not sent; nil if it was.
    package static func sendAndReturnError(_ settings: Configuration.Notifications, from node: String) -> String? {
        signal(SIGPIPE, SIG_IGN)
        return Notifier.sendTest(settings, from: node)
    }
}
