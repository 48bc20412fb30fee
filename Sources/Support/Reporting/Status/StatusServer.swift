import EventLoop
import System
import Varlink
import Wire

/// Gives the daemon's status to the clients of the socket `io.lbd` in the runtime folder. It speaks Varlink, so that
/// varlinkctl(1) can ask as well as `lbd status`. Root, the daemon's own user and the group `adm` have access; they may
/// read the journal, too.
package final class StatusServer {
    /// How many connections there may be at once; any further one is closed immediately.
    static let maximumConnections = 8
    /// How long to wait if the process has no descriptor left for a connection.
    private static let pause = Duration.seconds(1)

    private let listener: UnixListener
    private let loop: Loop
    private let worker: Worker
    private let status: () -> @Sendable () -> NodeStatus
    private let history: () -> [HistoryEntry]
    private var source: IOSource?
    private var timer: Timer?
    private var connections: [Int: StatusConnection] = [:]
    private var lastNumber = 0

    /// Listens in `folder`, which is created if it is missing; `status` and `history` are called when a client asks.
    /// What `status` returns is called by the `worker`, so that no client delays the loop.
    ///
    /// - Throws: `Errno` if the folder or the socket cannot be created.
    package init(
        folder: String, loop: Loop, worker: Worker, status: @escaping () -> @Sendable () -> NodeStatus,
        history: @escaping () -> [HistoryEntry]
    ) throws(Errno) {
        try Folder.make(folder, mode: 0o755)
        listener = try UnixListener(path: "\(folder)/\(StatusInterface.socketName)", mode: 0o660, group: "adm")
        self.loop = loop
        self.worker = worker
        self.status = status
        self.history = history
        timer = try loop.timer { [unowned self] in resume() }
        try watch()
    }

    deinit {
        // The source must go before the socket that it watches is closed.
        source = nil
    }

    private func watch() throws(Errno) {
        source = try loop.watch(listener.rawValue, for: .readable) { [unowned self] _ in accept() }
    }

    private func resume() {
        do throws(Errno) { try watch() } catch { timer?.arm(at: loop.now.advanced(by: Self.pause)) }
    }

    private func accept() {
        do throws(Errno) {
            guard let socket = try listener.accept() else { return }
            guard connections.count < Self.maximumConnections else { return }
            lastNumber += 1
            let number = lastNumber
            let connection = StatusConnection(
                socket, loop: loop, answer: { [unowned self] call, reply in answer(call, reply) },
                onEnd: { [unowned self] in connections[number] = nil })
            try connection.open()
            connections[number] = connection
        } catch {
            // The connection is still waiting, and the loop would call again immediately.
            source?.end()
            source = nil
            timer?.arm(at: loop.now.advanced(by: Self.pause))
        }
    }

    private func answer(_ call: Call, _ reply: @escaping (Reply) -> Void) {
        let (status, history) = (status(), history())
        worker.run({ StatusInterface.reply(to: call, status: status, history: { history }) }, completion: reply)
    }
}
