import Config
import Reporting
import Shell
import System

/// `lbd notify`: sends a test message, and says what keeps the daemon from sending its own.
enum Notify {
    /// Returns the exit status.
    static func run(_ configuration: Configuration) -> Int32 {
        guard let settings = configuration.notifications else {
            return Console.fail("notifications are off: set notifications.urlFile in lbd.yaml (see man lbd.yaml)")
        }
        if let failure = TestNotification.sendAndReturnError(settings, from: configuration.node) {
            return Console.fail("cannot send the test message: \(failure)")
        }
        Console.print("The server has replied without an error. Check that the test message has arrived.")
        if settings.format == .json {
            Console.print("Home Assistant replies like that even if the webhook ID is wrong or this node is not local.")
        }
        if let objection = settings.objection(resolving: File.resolved) { Console.error("lbd: warning: \(objection)") }
        return ExitStatus.done
    }
}
