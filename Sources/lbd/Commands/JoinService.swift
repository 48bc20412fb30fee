import ClusterSetup
import Config
import EventLoop
import FoundationEssentials
internal import Glibc
import KubeWatch
import Reporting
import System
import YAMLParser

/// `lbd join`: lbd-join@.service runs it as root when the daemon has no kubeconfig that works. With the kubelet's
/// credentials, which are root's alone, it fetches the token of lbd's account and writes the kubeconfig. Standard
/// output is a connection to the daemon, which hears why nothing was written.
enum JoinService {
    /// What the daemon's unit may read and nobody else.
    private static let mode: UInt32 = 0o640
    /// The longest wait for an answer.
    private static let answerLimit = Duration.seconds(5)

    /// Returns the exit status.
    static func run() -> Int32 {
        var status = stat()
        guard fstat(STDOUT_FILENO, &status) == 0, status.st_mode & S_IFMT == S_IFSOCK else {
            return Console.fail(
                "only lbd-join@.service runs join, with a connection to lbd-join.socket as output",
                status: ExitStatus.wrongUsage)
        }
        do throws(JoiningError) {
            if let reason = try join() { Console.print(reason) }
            return ExitStatus.done
        } catch {
            Console.print("\(error)")
            return ExitStatus.failed
        }
    }

    /// Writes the kubeconfig if it is to be replaced. Returns why not, if there is something to say.
    private static func join() throws(JoiningError) -> String? {
        let path: String
        do { path = try Configuration.load(nil).kubernetes.kubeconfig } catch { throw .file(line(error)) }
        let present = try read(path)
        let fetched = Result { () throws(JoiningError) in
            try KubeletKubeconfig.first(of: KubeletKubeconfig.places, fetch: fetch)
        }
        switch Joining.step(at: path, present: present, fetched: fetched, isAccepted: { isAccepted(path) }) {
        case .rest: return nil
        case .tell(let reason): return reason
        case .write(let text):
            do { try AtomicFile.write(path: path, contents: Array(text.utf8), mode: mode) } catch {
                throw .file("\(error)")
            }
            return nil
        }
    }

    /// The daemon shows the answer in its status line.
    private static func line(_ mistakes: ConfigurationError) -> String {
        mistakes.diagnostics.map(\.description).joined(separator: "; ")
    }

    private static func read(_ path: String) throws(JoiningError) -> [UInt8]? {
        do throws(Errno) { return try TextFile.read(path, limit: YAML.maximumLength + 1) } catch {
            guard error.code == ENOENT else { throw .file("\(error)") }
            return nil
        }
    }

    /// The kubeconfig that the node is to have, by the credentials of the kubelet in `file`.
    private static func fetch(_ file: String) throws(JoiningError) -> String {
        let kubelet: Credentials
        do { kubelet = try Kubeconfig.load(file) } catch {
            throw .unusable(file: file, reason: line(error))
        }
        let reply: Reply
        do { reply = try fetch(kubelet, AccountSecret.path) } catch { throw .unusable(file: file, reason: "\(error)") }
        switch reply.status {
        case 200: break
        case 403 where isStarting(kubelet): throw .serverStarting
        case 403, 404: throw .notEnrolled
        default: throw .unusable(file: file, reason: reply.problem)
        }
        guard let secret = AccountSecret(reply.body) else { throw .notEnrolled }
        var kubeconfig: NodeKubeconfig
        do { kubeconfig = try NodeKubeconfig(kubelet, server: kubelet.server, token: secret.token) } catch {
            throw .unusable(file: file, reason: "\(error)")
        }
        kubeconfig.metalLB = secret.metalLB
        kubeconfig.comment = Joining.mark
        return kubeconfig.text + "\n"
    }

    private static func isStarting(_ credentials: Credentials) -> Bool {
        (try? exchange(credentials))?.reasonToWait() != nil
    }

    /// Whether the cluster accepts the kubeconfig at `path`. Any authenticated user may ask for the version.
    private static func isAccepted(_ path: String) -> Bool {
        guard let credentials = try? Kubeconfig.load(path), let reply = try? fetch(credentials, "/version") else {
            return false
        }
        return reply.status != 401
    }

    private static func fetch(_ credentials: Credentials, _ path: String) throws(ConnectionError) -> Reply {
        try exchange(credentials).send(.get, path)
    }

    private static func exchange(_ credentials: Credentials) throws(ConnectionError) -> Exchange {
        let loop: Loop
        do { loop = try Loop() } catch { throw .system(error) }
        return try Exchange(loop: loop, credentials: credentials, limit: answerLimit)
    }
}
