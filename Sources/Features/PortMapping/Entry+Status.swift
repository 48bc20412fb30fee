import KubeWatch
import Model
import Reporting

/// What people and the Balancer are told about an entry.
extension Entry {
    /// What is shown while a Service asks for the forward.
    var status: NodeStatus.Forward {
        guard let problem else {
            return status(.open, isPermanent ? "the router allows no lifetime, so it stays until lbd removes it" : nil)
        }
        return status(problem == Self.unasked ? .pending : externalAddress == nil ? .failed : .doubleNAT, problem)
    }

    /// What is shown once it is to be removed. `lease` has the entry.
    func closingStatus(in lease: Lease?) -> NodeStatus.Forward {
        let end = lifetime.map { "it expires within \(Self.minutes($0)) minutes" } ?? release(in: lease)
        return status(.closing, "the router has not confirmed its removal; \(end)")
    }

    /// The forwards in `lease` that the router may have.
    static func forwardedPorts(in lease: Lease?) -> [ForwardedPort] {
        decode(lease?.addresses).filter(\.mayExist).compactMap { entry in
            let forward = entry.forward
            guard let service = ObjectKey(forward.service) else { return nil }
            var port = ForwardedPort(
                service: service, uid: forward.uid, address: entry.address,
                port: Service.Port(forward.transport == .tcp ? .tcp : .udp, forward.target.port))
            (port.lease, port.isStuck, port.isGranted) = (entry.lease, entry.isClosing == true, entry.method != nil)
            port.cause =
                "the router may still forward port \(forward.port) to \(forward.target), "
                + "as requested for \"\(service)\""
            port.cure =
                entry.lifetime.map {
                    "wait until it is removed or has expired, at most \(minutes($0)) minutes, or "
                        + "request another address"
                } ?? entry.release(in: lease)
            return port
        }
    }

    /// The cure for a permanent forward.
    private func release(in lease: Lease?) -> String {
        // Until a removal has failed, `Ledger` would restore the entry after the command.
        guard isClosing == true else { return "it does not expire, so wait while lbd asks the router to remove it" }
        let namespace = lease.map { " -n \($0.metadata.key.namespace)" } ?? ""
        return "it does not expire, so if the router stays silent, delete the forward in its settings, and then run: "
            + "kubectl\(namespace) delete lease \(Ledger.leaseName)"
    }

    /// How long an entry with this `lifetime` outlasts the last renewal.
    private static func minutes(_ lifetime: Duration) -> Int64 {
        ((lifetime + Expiry.margin).components.seconds + 59) / 60
    }

    private func status(_ state: NodeStatus.Forward.State, _ reason: String?) -> NodeStatus.Forward {
        var status = forward.status(state, reason)
        (status.externalAddress, status.via) = (externalAddress?.description, method?.rawValue)
        return status
    }
}
