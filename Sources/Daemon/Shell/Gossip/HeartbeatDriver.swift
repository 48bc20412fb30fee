import EventLoop
import Heartbeat
import System
import Wire

/// Runs the failure detector: gives it the time and a timer, and executes its directives. `Gossip` owns the socket.
final class HeartbeatDriver {
    /// Sends an encoded packet.
    var send: ([UInt8], Audience) -> Void = { _, _ in }
    /// Passes the queued multicast heartbeats to `handle`.
    var readMulticast: () -> Void = {}
    /// The same for all queued datagrams.
    var readAll: () -> Void = {}

    private(set) var detector: Heartbeat.FailureDetector
    private let loop: Loop
    private let onReport: (Heartbeat.Report) -> Void
    private var timer: EventLoop.Timer?
    private var rng: PRNG
    /// Events that wait while another is handled: a report may cause the next event immediately.
    private var events = Mailbox<Heartbeat.Event>()
    /// Whether the timer's handler is reading heartbeats. It sends `Event.timer` afterwards.
    private var isTimerRunning = false
    /// Keeps its memory from one heartbeat to the next.
    private var packetWriter = ByteWriter()

    /// `instance` distinguishes this process from earlier and later ones.
    ///
    /// - Throws: `Errno` if the kernel has no random numbers, or the loop cannot add a timer.
    init(name: String, instance: UInt64, loop: Loop, onReport: @escaping (Heartbeat.Report) -> Void) throws(Errno) {
        detector = Heartbeat.FailureDetector(name: name, instance: instance)
        self.loop = loop
        self.onReport = onReport
        rng = PRNG(seed: try Random.seed())
        // Runs before any ARP request is handled: after this process was paused, it detects that other nodes may have
        // taken over.
        timer = try loop.timer(priority: -50) { [unowned self] in
            // First, so that no node is declared dead because of unread heartbeats.
            isTimerRunning = true
            readMulticast()
            if let due = detector.peerDeadline, due <= loop.now { readAll() }
            isTimerRunning = false
            guard let (packet, wakeAt) = detector.takeRoutineHeartbeat(at: loop.now) else { return handle(.timer) }
            encodeAndSend(packet, to: .network)
            timer?.arm(at: wakeAt)
        }
    }

    /// Records `heartbeat` if it only repeats its sender's last one, and returns whether it does.
    func recordIfRepeated(_ heartbeat: UnnamedHeartbeat, ageNanoseconds: Int64) -> Bool {
        guard !events.isBusy, detector.recordIfRepeated(heartbeat, ageNanoseconds: ageNanoseconds, at: loop.now)
        else { return false }
        if !isTimerRunning { handle(.timer) }
        return true
    }

    /// Passes an event to the failure detector, and executes its directives.
    func handle(_ event: Heartbeat.Event) {
        var next = events.begin(with: event)
        while let event = next {
            for directive in detector.handle(event, at: loop.now, using: &rng) {
                switch directive {
                case .send(let packet, to: let audience): encodeAndSend(packet, to: audience)
                case .wake(at: let instant): timer?.arm(at: instant)
                case .report(let report): onReport(report)
                }
            }
            events.end()
            next = events.begin()
        }
    }

    private func encodeAndSend(_ packet: Heartbeat.Packet, to audience: Audience) {
        packetWriter.removeAll()
        packet.write(to: &packetWriter)
        send(packetWriter.bytes, audience)
    }
}
