import Config
import Reporting

/// `lbd status`: asks the daemon on this node for its status.
enum Status {
    /// How long the daemon may take for each step.
    private static let timeoutSeconds = 5

    /// Prints the present state or, if `isHistory`, what happened; as text or JSON. Returns the exit status.
    static func run(_ configuration: Configuration, isJSON: Bool, isHistory: Bool, showsAll: Bool) -> Int32 {
        do throws(StatusClient.Failure) {
            if isHistory {
                let entries = try StatusClient.history(folder: configuration.runtime, timeoutSeconds: timeoutSeconds)
                Console.print(document: isJSON ? Console.json(entries) : HistoryText.text(of: entries))
                return ExitStatus.done
            }
            let status = try StatusClient.fetchStatus(folder: configuration.runtime, timeoutSeconds: timeoutSeconds)
            let text = {
                showsAll ? StatusTable.text(of: status, describing: Vendors().describe) : StatusSummary.text(of: status)
            }
            Console.print(document: isJSON ? Console.json(status) : text())
            return ExitStatus.done
        } catch {
            return Console.fail(error.message, status: ExitStatus.unavailable)
        }
    }
}
