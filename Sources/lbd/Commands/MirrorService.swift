import Config
internal import Glibc
import Reporting
import Shell
import System
import YAMLParser

/// `lbd mirror`: lbd-mirror@.service runs it as root for each text that the daemon mirrors. The daemon itself may not
/// write to /etc, and pools.yaml belongs to root like the files beside it.
enum MirrorService {
    /// The most bytes of a mirror: the longest text that the daemon reads, and a comment above it.
    private static let maximumLength = YAML.maximumLength + 4096

    /// Reads standard input, which is a connection to the socket, and writes the text to the pools file that lbd.yaml
    /// names. Returns the exit status.
    static func run() -> Int32 {
        var status = stat()
        guard fstat(STDIN_FILENO, &status) == 0, status.st_mode & S_IFMT == S_IFSOCK else {
            return Console.fail(
                "only lbd-mirror@.service runs mirror, with a connection to lbd-mirror.socket as input",
                status: ExitStatus.wrongUsage)
        }
        do {
            let path = try Configuration.load(nil).pools
            try DelegatedFile.serve(
                path: path, mode: PoolsFile.mode, limit: maximumLength, input: FileDescriptor(owning: STDIN_FILENO))
            return ExitStatus.done
        } catch let errors as ConfigurationError {
            Console.error(errors)
            return ExitStatus.failed
        } catch {
            Console.error("\(error)")
            return ExitStatus.failed
        }
    }
}
