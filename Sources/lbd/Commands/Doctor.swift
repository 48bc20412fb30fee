import Config
import DoctorChecks
import Reporting
import System

/// `lbd doctor`: looks at this node, its network and the cluster, and says what is wrong and what to do about it.
enum Doctor {
    /// Prints the findings as text, as JSON, or as part of a bug report. `path` is that of the settings, if it is not
    /// the default. Returns the exit status.
    static func run(_ configuration: Configuration, at path: String?, isJSON: Bool, isReport: Bool) -> Int32 {
        do throws(Errno) {
            let examination = try Examination(configuration)
            let diagnosis = try examination.run()
            if isReport {
                Console.print(document: examination.report(diagnosis, settingsAt: path ?? Configuration.defaultPath))
            } else {
                Console.print(document: isJSON ? Console.json(diagnosis) : diagnosis.text)
            }
            return diagnosis.isWrong ? ExitStatus.failed : ExitStatus.done
        } catch {
            return Console.fail("\(error)")
        }
    }
}
