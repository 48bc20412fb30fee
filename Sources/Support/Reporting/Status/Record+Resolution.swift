import Model

extension Record {
    /// The heartbeats, the gossip and the Leases each warn of the same lost node.
    static let nodeWarnings: Set<MessageID> = [.nodeSilent, .nodeStalled, .memberSuspected, .memberDead, .peerDead]

    /// Whether this record says that the cause of `warning` is gone.
    func resolves(_ warning: Record) -> Bool {
        switch (warning.id, id) {
        case (.serverUnreachable, .serverReachable), (.startedOffline, .serverReachable), (.cutOff, .reconnected),
            (.poolsRefused, .poolsInForce), (.proxySilent, .proxyHealthy), (.leadershipLost, .leadershipGained),
            (.cannotDeliver, .deliversAgain):
            true
        case (let id, .peerAlive) where Self.nodeWarnings.contains(id),
            (let id, .nodeHeard) where Self.nodeWarnings.contains(id),
            (let id, .memberAlive) where Self.nodeWarnings.contains(id):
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
