import KubeWatch

/// What the leader does about statuses that another controller writes: see `StatusDisputes`.
extension Allocator {
    /// Queues the Services whose other controller may have stopped, and reports the address of a successful trial.
    mutating func requeueDueDisputedServices(of cluster: Cluster, in turn: inout Turn) {
        let (tried, stood) = assignments.disputes.advanceTrialAndPopDueRetries(at: turn.now)
        for key in tried { assignments.queue.append(key) }
        guard let stood, let service = cluster.services[stood] else { return }
        reportAllocated(assignmentState(of: service).assigned.current, to: service, in: &turn)
    }

    /// Replaces a status that lbd has not written with the current pools, or leaves it to the other controller.
    mutating func replaceOrLeaveForeignStatus(of service: Service, in turn: inout Turn) {
        let key = service.metadata.key
        switch assignments.disputes.decideReplaceOrLeave(
            for: key, requesting: service.parsedRequest(in: pools), at: turn.now)
        {
        case .replace:
            let isFirst = !assignments.disputes.hasDispute(for: key)
            allocateAddresses(to: service, in: &turn)
            if isFirst, assignments.pending[key] != nil { reportReservedAddressConflict(of: service, in: &turn) }
        case .leave(let isNews):
            assignments.reasons[key] = .foreignStatus
            guard isNews else { return }
            let message = foreignStatusMessage(for: service)
            turn.log(.warning, .foreignStatus, message, service: key)
            turn.recordEvent(for: service, .warning, "ForeignStatus", message)
        }
    }

    /// Whether the status of `service` has the address of a node, as k3s's ServiceLB writes it.
    func hasNodeAddressInStatus(_ service: Service) -> Bool {
        service.ingressAddresses.contains { if case .node = book.reservedAddresses[$0] { true } else { false } }
    }

    private func foreignStatusMessage(for service: Service) -> String {
        let written = service.ingress.map { entry in
            switch entry {
            case .ip(let text), .proxy(let text), .hostname(let text): text
            }
        }.joined(separator: ", ")
        let culprit =
            hasNodeAddressInStatus(service)
            ? "these are node addresses, so it is probably k3s ServiceLB. Disable it on every k3s server with "
                + "`\(ServiceLB.disableCommand)` and then run `sudo lbd enroll` again"
            : "another load balancer controller is running (k3s ServiceLB, MetalLB or a cloud provider's). Stop it"
        let deed = written.isEmpty ? "clears" : "puts \(written) back into"
        return "another controller \(deed) the status of \"\(service.metadata.key)\": \(culprit), or separate the two: "
            + "set the same class in the Service's spec.loadBalancerClass and in kubernetes.loadBalancerClass in "
            + "lbd.yaml. Until then lbd leaves this Service alone; it gets its address back a few minutes after the "
            + "other controller is gone"
    }

    /// Reports that `service` gets another address because its own is reserved, such as a node's or the gateway's.
    private mutating func reportReservedAddressConflict(of service: Service, in turn: inout Turn) {
        for address in service.ingressAddresses {
            guard let reserved = book.reservedAddresses[address], reserved.forcesReassignment else { continue }
            let key = service.metadata.key
            let text = "\(address) is \(reserved): \"\(key)\" gets another address"
            guard assignments.failures.updateValue(text, forKey: key) != text else { return }
            turn.log(.warning, .addressBarred, text, service: key, address: address)
            return turn.recordEvent(for: service, .warning, "AddressConflict", text)
        }
    }
}
