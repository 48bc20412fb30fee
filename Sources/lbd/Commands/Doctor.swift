import Config
import DoctorChecks
import Reporting
import System

/// `lbd doctor`: looks at this node, its network and the cluster, and says what is wrong and what to do about it.
enum Doctor {
    /// Prints the findings as text or JSON. Returns the exit status.
    static func run(_ configuration: Configuration, isJSON: Bool) -> Int32 {
        do throws(Errno) {
            let diagnosis = try Examination(configuration).run()
            Console.print(document: isJSON ? Console.json(diagnosis) : diagnosis.text)
            return diagnosis.isWrong ? ExitStatus.failed : ExitStatus.done
        } catch {
            Console.error("lbd: \(error)")
            return ExitStatus.failed
        }
    }
}
