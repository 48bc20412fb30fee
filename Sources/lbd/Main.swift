import Config
internal import Glibc
import Reporting

@main
enum Main {
    static func main() {
        exit(status(of: CommandLine.arguments))
    }

    private static func status(of words: [String]) -> Int32 {
        do {
            switch try Arguments.parse(words) {
            case .help(let command): Console.print(document: Help.text(of: command))
            case .version: Console.print("lbd \(version)")
            case .check(let configuration, let pools): return Check.run(configuration: configuration, pools: pools)
            case .status(let configuration, let isJSON, let isHistory, let showsAll):
                return withSettings(at: configuration) {
                    Status.run($0, isJSON: isJSON, isHistory: isHistory, showsAll: showsAll)
                }
            case .notify(let configuration): return withSettings(at: configuration, Notify.run)
            case .doctor(let configuration, let isJSON, let isReport):
                return withSettings(at: configuration) {
                    Doctor.run($0, at: configuration, isJSON: isJSON, isReport: isReport)
                }
            case .enroll(let command): return command.run()
            case .cleanup(let configuration): return CleanupCommand.run(configuration: configuration)
            case .mirror: return MirrorService.run()
            case .join: return JoinService.run()
            case .run(let configuration): return Run.run(configuration: configuration)
            }
            return ExitStatus.done
        } catch {
            return Console.fail("\(error.message); see lbd --help", status: ExitStatus.wrongUsage)
        }
    }

    private static func withSettings(at path: String?, _ command: (Configuration) -> Int32) -> Int32 {
        do { return command(try Configuration.load(path)) } catch {
            Console.error(error)
            return ExitStatus.badConfiguration
        }
    }
}
