import Config
internal import Glibc
import Reporting
import Shell

/// `lbd cleanup`, which the package runs before it is removed.
enum CleanupCommand {
    /// Returns the exit status.
    static func run(configuration path: String?) -> Int32 {
        guard geteuid() == 0 else {
            return Console.fail("only root can clean up: run `sudo lbd cleanup`")
        }
        let configuration: Configuration
        do {
            configuration = try Configuration.load(path)
        } catch {
            // A daemon that cannot start on its settings leaves the most behind.
            guard path == nil else {
                Console.error(error)
                return ExitStatus.badConfiguration
            }
            configuration = Configuration(hostname: "")
        }
        do {
            return try Cleanup.removeTablesAddressesAndForwards(configuration) ? ExitStatus.done : ExitStatus.failed
        } catch {
            guard case .alreadyRunning = error else { return Console.fail("\(error)") }
            return Console.fail("the daemon is running: stop it with `sudo systemctl stop lbd`")
        }
    }
}
