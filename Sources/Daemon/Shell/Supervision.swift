import Balancer
import EventLoop
internal import Glibc
import Reporting
import System

/// The daemon as a process under systemd: its heap, scheduling, signals, readiness and watchdog.
final class Supervision {
    private let loop: Loop
    private let report: Reporter
    private let heap: HeapTrimmer
    private var signals: [SignalSource] = []
    private var watchdog: Watchdog?
    private var locker: Worker?
    private var isReady = false

    /// Call this before other threads start.
    init(loop: Loop, report: Reporter) throws(Errno) {
        (self.loop, self.report, heap) = (loop, report, try HeapTrimmer(loop: loop))
    }

    /// Requests real-time scheduling and locks the code in memory, so that the daemon waits neither for the CPU nor for
    /// the disk. A failure is only logged.
    func enableRealTimeAndLockMemory() {
        locker = try? Worker(loop: loop)
        locker?.run {
            Result { () throws(Errno) in try CodeLock.lock() }
        } completion: { [unowned self] (result: Result<Void, Errno>) in
            locker = nil
            guard case .failure(let error) = result else { return }
            report.inform("\(error): a slow disk may delay a failover; raise LimitMEMLOCK= in lbd.service")
        }
        do throws(Errno) {
            try Scheduling.becomeRealTime()
        } catch {
            report.inform("\(error): on a busy machine, the other nodes may consider this one dead")
        }
    }

    func watchSignals(deliver: @escaping (Balancer.Event) -> Void, reload: @escaping () -> Void) throws(Errno) {
        signal(SIGPIPE, SIG_IGN)
        for number in [SIGTERM, SIGINT, SIGUSR2] {
            signals.append(
                try loop.watch(signal: number) {
                    ServiceManager.stopping()
                    deliver(number == SIGUSR2 ? .shutdown : .stop)
                })
        }
        signals.append(try loop.watch(signal: SIGUSR1) { deliver(.restart) })
        signals.append(try loop.watch(signal: SIGHUP) { reload() })
    }

    /// Tells the service manager that the daemon is ready. This is when the interfaces are known, or cannot be; the
    /// files have been read by then.
    func notifySystemdReady() {
        guard !isReady else { return }
        isReady = true
        ServiceManager.ready()
    }

    func startWatchdog() throws(Errno) {
        guard let limit = ServiceManager.watchdogLimit else { return }
        watchdog = try Watchdog(
            loop: loop, limit: limit, feed: ServiceManager.feedWatchdog,
            onChange: { [unowned self] stuck in
                let text =
                    "no progress in \(stuck.joined(separator: ", ")): systemd will restart lbd unless it recovers"
                report.problem(.progress, stuck.isEmpty ? nil : text)
            })
    }
}
