import Model

extension Record {
    /// Whether this record says that the cause of `warning` is gone.
    func resolves(_ warning: Record) -> Bool {
        switch (warning.id, id) {
        case (.serverUnreachable, .serverReachable), (.startedOffline, .serverReachable), (.cutOff, .reconnected),
            (.poolsRefused, .poolsInForce), (.proxySilent, .proxyHealthy), (.leadershipLost, .leadershipGained):
            true
        case (.peerDead, .peerAlive), (.nodeSilent, .nodeHeard), (.nodeStalled, .nodeHeard):
            node == warning.node
        case (.allocationFailed, .addressAllocated), (.duplicateRepaired, .addressAllocated):
            service == warning.service
        case (.peeringDown, .peeringUp), (.peeringFailed, .peeringUp), (.checkFailed, .checkPassed):
            address == warning.address
        default:
            false
        }
    }
}
