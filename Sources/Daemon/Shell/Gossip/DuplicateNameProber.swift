import EventLoop
import Heartbeat
import System
import Wire

/// Probes the hosts that may have this node's name, and replies to their probes: the timer and I/O for `detector`.
final class DuplicateNameProber {
    /// Sends a direct message.
    var send: ([UInt8], SocketAddress) -> Void = { _, _ in }

    private let loop: Loop
    private var detector: DuplicateNameDetector
    private var timer: EventLoop.Timer?
    private var rng: PRNG

    /// - Throws: `Errno` if the kernel has no random numbers, or the loop cannot add a timer.
    init(name: String, instance: UInt64, loop: Loop) throws(Errno) {
        self.loop = loop
        detector = DuplicateNameDetector(name: name, instance: instance)
        rng = PRNG(seed: try Random.seed())
        timer = try loop.timer { [unowned self] in sendDueProbes() }
    }

    /// Starts to probe `address`, where according to the gossip `daemon` has this node's name.
    func scheduleProbes(ofDaemon daemon: UInt64, at address: SocketAddress) {
        detector.addHostToProbe(daemon, at: address, now: loop.now)
        armTimer()
    }

    /// Handles a packet with this node's name. Returns the other daemon's gossip address if it has proved to be alive.
    func answerProbeOrConfirmDuplicate(_ packet: Heartbeat.Packet, from source: SocketAddress, own: SocketAddress)
        -> SocketAddress?
    {
        defer { armTimer() }
        switch detector.handlePacket(packet, from: source, own: own, at: loop.now) {
        case .answer(let answer): send(answer.bytes, source)
        case .alive(at: let other): return other
        case nil: break
        }
        return nil
    }

    private func sendDueProbes() {
        for (packet, address) in detector.drainDueProbes(at: loop.now, using: &rng) { send(packet.bytes, address) }
        armTimer()
    }

    private func armTimer() {
        if let due = detector.nextDeadline { timer?.arm(at: due) }
    }
}
