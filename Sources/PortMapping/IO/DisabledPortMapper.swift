import FeatureAPI
import KubeWatch
import Model
import Reporting

/// Takes the place of the `PortMapper` while `portForwarding` is off. It has no socket and no timer, and only keeps the
/// status true.
package final class DisabledPortMapper: Feature {
    private unowned let host: any FeatureHost
    /// The last Lease that needs no further write.
    private var done: Lease?

    /// Forgets the saved forwards, which would be out of date when the setting is switched on again.
    package init(host: any FeatureHost) {
        self.host = host
        if !host.savedTable(PortMapper.stateKey).isEmpty { host.save([:], as: PortMapper.stateKey) }
    }

    /// Takes the forwards that this node would have to renew out of the Lease, since they will expire.
    package func update(_ changes: Set<ViewPart>) {
        guard !changes.isDisjoint(with: PortMapper.parts), let lease = host.view.leases[Ledger.leaseName], lease != done
        else { return }
        let entries = Entry.decode(lease.addresses)
        let kept = remaining(of: entries)
        if entries.isEmpty || kept != entries { done = lease }
        if kept != entries { host.tell(.store(Entry.encode(kept), inLease: Ledger.leaseName)) }
    }

    /// Adds the other nodes' forwards, and those that are asked for in vain.
    package var statusPart: @Sendable (inout NodeStatus) -> Void {
        Situation.statusPart(host.view, Ledger(node: host.view.nodeName), isAllowed: false)
    }

    private func remaining(of entries: [Entry]) -> [Entry] {
        let situation = host.situation
        return entries.filter { $0.isPermanent || !situation.isResponsible(for: $0.address, [$0]) }
    }
}
