import Wire

/// etcd is restored from a backup: the API server's objects are what they were a while ago, and its resourceVersions go
/// back.
extension World {
    enum BackupStep {
        case save
        /// Everything is stopped for it.
        case stop
        case restore
    }

    /// How long the API server is away for it: stopped, given the backup, started again.
    private static let outage = Duration.seconds(4)...Duration.seconds(12)

    /// Plans a backup and its restore in one of four runs in which the API server has faults. Draws from a generator of
    /// its own, so that the other runs are what they would be without it.
    mutating func planRestore(seed: UInt64) {
        guard weather.hasAPIFaults, !scenario.hasMetalLB else { return }
        var own = PRNG(seed: seed ^ 0xBAC0_0FF5)
        guard Int.random(in: 0..<4, using: &own) == 0 else { return }
        func time(_ range: ClosedRange<Duration>) -> Duration {
            .nanoseconds(Int64.random(in: range.lowerBound.nanoseconds...range.upperBound.nanoseconds, using: &own))
        }
        // The restore is over before the faults end.
        let latest = scenario.turmoil - Self.outage.upperBound
        guard latest > .seconds(4) else { return }
        let saved = now.advanced(by: time(.seconds(1)...(latest / 2)))
        let stopped = saved.advanced(by: time(.milliseconds(100)...(latest / 2)))
        schedule.add(.backup(.save), at: saved)
        schedule.add(.backup(.stop), at: stopped)
        schedule.add(.backup(.restore), at: stopped.advanced(by: time(Self.outage)))
    }

    mutating func perform(_ step: BackupStep) {
        switch step {
        case .save: backup = server
        case .stop:
            Log.line("the API server stops, to be restored", at: now)
            for daemon in daemons {
                daemon.unreachableUntil = max(daemon.unreachableUntil, now.advanced(by: Self.outage.upperBound))
                if daemon.isAlive { dropConnection(of: daemon) }
            }
        case .restore:
            guard let backup else { return }
            Log.line(
                "the API server is as it was at resourceVersion \(backup.revision), not \(server.revision)", at: now)
            server.restore(backup)
            servedBeforeRestart = [:]
            forwardsAtRestore = natRouter?.forwards(at: now) ?? []
            wasLeaderFrozenAtRestore = daemons.contains { $0.isLeader && $0.frozenUntil != nil }
            for daemon in daemons {
                daemon.unreachableUntil = now
                if daemon.isAlive { dropConnection(of: daemon) }
            }
        }
    }
}
