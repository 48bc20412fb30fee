import EventLoop
import Reporting
import System
import Web

/// The daemon's endpoints for users: the status socket and the web server, with the history and the counters that they
/// show.
final class StatusEndpoints {
    let history: HistoryKeeper
    /// Builds the responses, so that no request delays the loop.
    let worker: Worker
    var counts = Counts()
    var web: WebServer?
    private var statusServer: StatusServer?

    init(state: StateFolder, files: FileWriter, loop: Loop) throws(Errno) {
        worker = try Worker(loop: loop)
        history = HistoryKeeper(folder: state.historyPath, loop: loop) { path, contents in
            // Errors are ignored: writing the Balancer's data to the same folder reports them.
            if state.problem == nil { files.write(path: path, contents: contents, mode: 0o600) { _ in } }
        }
    }

    /// Opens the socket for `lbd status` in `folder`, unless it is open. Returns the problem, if there is one.
    func openSocketAndReturnProblem(in folder: String, loop: Loop, status: @escaping () -> @Sendable () -> NodeStatus)
        -> String?
    {
        guard statusServer == nil else { return nil }
        do throws(Errno) {
            statusServer = try StatusServer(
                folder: folder, loop: loop, worker: worker, status: status, history: { [history] in history.entries })
            return nil
        } catch { return "\(error); `lbd status` cannot reach the daemon: check `runtime` in lbd.yaml" }
    }
}
