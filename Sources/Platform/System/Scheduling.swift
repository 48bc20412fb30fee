internal import Glibc

/// Asks the kernel to run this process without delay. The daemon works without that, but fails over more slowly on a
/// busy machine.
public enum Scheduling {
    /// SCHED_RESET_ON_FORK of sched(7): what this thread starts is scheduled normally. glibc declares it for GNU
    /// sources only.
    private static let resetOnFork: Int32 = 0x4000_0000

    /// Lets the calling thread run before all normally scheduled ones (`SCHED_RR` at its lowest priority). Threads that
    /// it starts later do not inherit that.
    ///
    /// - Throws: `Errno` if this process may not: `RLIMIT_RTPRIO` is 0, or a container or a seccomp filter forbids it.
    public static func becomeRealTime() throws(Errno) {
        var parameters = sched_param(sched_priority: sched_get_priority_min(SCHED_RR))
        guard sched_setscheduler(0, SCHED_RR | resetOnFork, &parameters) == 0 else {
            throw Errno.last("enable real-time scheduling")
        }
    }
}
