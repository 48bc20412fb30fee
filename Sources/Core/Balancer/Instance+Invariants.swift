import Wire

extension Instance {
    /// What contradicts itself in the state of the parts. It is always empty after an event: the simulation asks each
    /// time, the daemon never.
    func violations(at now: Instant) -> [String] {
        allocator.violations(at: now) + api.outbox.violations + announcer.violations + speaker.table.violations
            + ownership.registers.violations
    }
}
