import Config
internal import Glibc
import Model
import Reporting
import System
import Wire
import YAMLParser

/// `lbd check`: finds errors before the daemon does.
enum Check {
    /// Checks the files `pools` alone, if only those are given; `-` is standard input. Otherwise checks the settings,
    /// the pools, and the kubeconfig that the settings name, if it can be read. Returns the exit status.
    static func run(configuration path: String?, pools given: [String]) -> Int32 {
        let pools = given.map { $0 == "-" ? "/dev/stdin" : $0 }
        if !pools.isEmpty, path == nil {
            return PoolsReport.run(pools) ? ExitStatus.done : ExitStatus.failed
        }
        let configuration: Configuration
        do {
            configuration = try Configuration.load(path)
            let file = path ?? Configuration.defaultPath
            // Somebody who has saved the settings under another name must not take them for checked.
            let remark = access(file, F_OK) == 0 ? "" : " (the file is missing, so the defaults apply)"
            Console.print("\(file): ok: node \(configuration.node)\(remark)")
        } catch {
            Console.error(error)
            return ExitStatus.failed
        }
        warn(path ?? Configuration.defaultPath, configuration.objections(resolving: File.resolved))
        guard configuration.kubernetes.isEnabled || !pools.isEmpty else { return ExitStatus.done }
        let isRight = pools.isEmpty ? PoolsReport.run(mirror: configuration.pools) : PoolsReport.run(pools)
        let kubeconfig = configuration.kubernetes.kubeconfig
        // The kubeconfig holds secrets for the daemon: a user who may not read it can still check the other files.
        if configuration.kubernetes.isEnabled, access(kubeconfig, R_OK) == 0 {
            do {
                let credentials = try Kubeconfig.load(kubeconfig)
                warn(kubeconfig, credentials.objections(resolving: File.resolved))
                Console.print("\(kubeconfig): ok: server \(credentials.server)")
            } catch {
                Console.error(error)
                return ExitStatus.failed
            }
        }
        return isRight ? ExitStatus.done : ExitStatus.failed
    }

    /// Warns about valid settings that do not work with the shipped unit. They are not errors: the unit may have been
    /// changed.
    private static func warn(_ file: String, _ warnings: [String]) {
        for warning in warnings { Console.error("\(file): warning: \(warning)") }
    }
}
