import Config
import EventLoop
import System
import Wire

/// Has lbd-join@.service fetch a kubeconfig, repeatedly while this node needs one.
final class KubeconfigFetcher {
    private static let timeoutSeconds = 60
    private static let maximumAnswerLength = 4096

    private let loop: Loop
    /// A worker of its own, since a response takes a while.
    private let worker: Worker
    private let socket: String
    private let onAnswer: (String?) -> Void
    private var timer: EventLoop.Timer?
    private var isNeeded = false
    private var hasAsked = false
    private var isAsking = false

    /// `onAnswer` gets the reason each time that no kubeconfig was written; nil if there is nothing to say.
    ///
    /// - Throws: `Errno` if the kernel gives no descriptor.
    init(loop: Loop, socket: String = RootServices.joinSocket, onAnswer: @escaping (String?) -> Void) throws(Errno) {
        self.loop = loop
        self.socket = socket
        self.onAnswer = onAnswer
        worker = try Worker(loop: loop)
        timer = try loop.timer { [unowned self] in requestKubeconfig() }
    }

    /// Starts the requests after `delay`. If they have already started, only `anew` reschedules them.
    func schedulePeriodicFetch(after delay: Duration, anew: Bool = false) {
        guard anew || !isNeeded else { return }
        isNeeded = true
        if !isAsking { timer?.arm(at: loop.now.advanced(by: delay)) }
    }

    /// Stops the requests. The very first one is still sent if it is scheduled: `lbd enroll` may have found MetalLB in
    /// another place since the kubeconfig was written.
    func stopAfterFirstFetch() {
        isNeeded = false
        if hasAsked { timer?.disarm() }
    }

    private func requestKubeconfig() {
        isAsking = true
        hasAsked = true
        worker.run { [socket] in
            Self.triggerFetchAndReadProblem(from: socket)
        } completion: { [unowned self] answer in
            isAsking = false
            guard isNeeded else { return }
            timer?.arm(at: loop.now.advanced(by: RootServices.joinPeriod))
            onAnswer(answer)
        }
    }

    /// Connects to `socket` and reads the response; nil if there is none, as where lbd runs without systemd.
    private static func triggerFetchAndReadProblem(from socket: String) -> String? {
        var bytes: [UInt8] = []
        do throws(Errno) {
            let connection = try UnixSocket(connectingTo: socket, timeoutSeconds: timeoutSeconds)
            var piece = [UInt8](repeating: 0, count: maximumAnswerLength)
            while let count = try connection.receive(into: &piece), count > 0, bytes.count < maximumAnswerLength {
                bytes += piece[..<count]
            }
        } catch { return nil }
        if bytes.last == UInt8(ascii: "\n") { bytes.removeLast() }
        return bytes.isEmpty ? nil : String(decoding: bytes, as: UTF8.self)
    }
}
