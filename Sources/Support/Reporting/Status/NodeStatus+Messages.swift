import Model
import Wire

extension NodeStatus {
    /// The status as it is sent: a message that quotes a long text is `shortened`, so that a few Services with large
    /// annotations cannot make the reply too long to be read. Names stay whole, since programs compare them.
    package var withShortMessages: NodeStatus {
        var status = self
        status.problems.update { $0.shorten() }
        status.incidents?.update { incident in
            incident.effects.shorten()
            incident.advice?.shorten()
            incident.command?.shorten()
            incident.details.update { $0.shorten() }
        }
        status.notes?.update { $0.shorten() }
        status.trafficWarnings?.update { $0.shorten() }
        status.lastError?.message.shorten()
        status.bypassProblem?.shorten()
        status.notificationProblem?.shorten()
        status.bypasses?.update { $0.reason?.shorten() }
        status.forwards?.update { $0.reason?.shorten() }
        status.routes?.update { route in
            route.backends.update { $0.shorten() }
            route.outage?.shorten()
        }
        status.rescheduling?.update { $0.reason?.shorten() }
        status.hostAddresses?.update { $0.checks.update { $0.reason?.shorten() } }
        status.services.update { service in
            service.problem?.shorten()
            service.outage?.shorten()
        }
        status.others?.update { other in
            other.reason.shorten()
            other.outage?.shorten()
        }
        status.pools.update { $0.reserved?.update { $0.reason.shorten() } }
        status.members.update { $0.problem?.shorten() }
        status.peers.update { $0.lastError?.shorten() }
        return status
    }
}

extension Overview.Outage {
    fileprivate mutating func shorten() {
        cause.shorten()
        advice.shorten()
        command?.shorten()
    }
}

extension String {
    fileprivate mutating func shorten() { self = shortened(self) }
}

extension Array {
    fileprivate mutating func update(_ change: (inout Element) -> Void) {
        for index in indices { change(&self[index]) }
    }
}
