import EventLoop
import Reporting
import System
import Web

/// What users can ask the daemon for: the status socket and the web server, with the history and the counters that they
/// show.
final class Monitor {
    let history: HistoryKeeper
    /// Makes the answers, so that no request delays the loop.
    let worker: Worker
    var counts = Counts()
    var web: WebServer?
    private var statusServer: StatusServer?

    init(state: StateFolder, files: FileWriter, loop: Loop) throws(Errno) {
        worker = try Worker(loop: loop)
        history = HistoryKeeper(folder: state.historyPath, loop: loop) { path, contents in
            // The Balancer's data, in the same folder, show whether it can be written.
            if state.problem == nil { files.write(path: path, contents: contents, mode: 0o600) { _ in } }
        }
    }

    /// Opens the socket for `lbd status` in `folder`, unless it is open. Returns the problem, if there is one.
    func openStatus(in folder: String, loop: Loop, status: @escaping () -> @Sendable () -> NodeStatus) -> String? {
        guard statusServer == nil else { return nil }
        do throws(Errno) {
            statusServer = try StatusServer(
                folder: folder, loop: loop, worker: worker, status: status, history: { [history] in history.entries })
            return nil
        } catch {
            return "\(error); `lbd status` cannot reach the daemon: check `runtime` in lbd.yaml"
        }
    }
}
