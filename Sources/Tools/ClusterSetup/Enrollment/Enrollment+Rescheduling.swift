import KubeWatch

/// Switches rescheduling on or off. Its rights are the switch.
extension Enrollment {
    private static let policies = "/apis/admissionregistration.k8s.io/v1/validatingadmissionpolicies"
    /// How often the taints are removed if Nodes change meanwhile.
    private static let attemptLimit = 3

    /// Grants or removes the rights. With nil, rescheduling stays on or off, and its rights are brought up to date.
    package func permitRescheduling(_ wish: Bool?) throws(EnrollmentError) {
        let documents = try Self.documents(in: Manifest.rescheduling)
        if wish == false {
            // The policy comes first and goes last, so that the rights never exist without it.
            for document in documents.reversed() { try delete(document) }
            try removeTaints()
            return printResult("rescheduling is off: lbd may neither taint nodes nor evict pods")
        }
        if wish == nil, let binding = documents.last, try read(binding.name, at: binding.path) == nil { return }
        let hasPolicies = try send(.get, Self.policies, to: "list the admission policies", mayLack: true).status != 404
        for document in documents where hasPolicies || !document.name.hasPrefix("ValidatingAdmissionPolicy") {
            try apply(document)
        }
        printResult("rescheduling is on: lbd evicts lone pods from unreachable nodes; --no-reschedule switches it off")
        guard !hasPolicies else { return }
        warn(
            "lbd's token can now change any Node; to narrow that, upgrade to Kubernetes 1.30 and enroll again")
    }

    private func removeTaints(attempt: Int = 1) throws(EnrollmentError) {
        for node in try readNodes() where node.isTainted {
            let (call, name) = (node.patch(isTainted: false), "Node \(node.metadata.key)")
            do throws(EnrollmentError) {
                _ = try send(call.method, call.path, body: call.body, to: "remove the taint of the \(name)")
            } catch {
                guard case .refused = error, attempt < Self.attemptLimit else { throw error }
                return try removeTaints(attempt: attempt + 1)
            }
            record(.updated, of: name, message: "\(name): removed the taint \(Taint.unreachable.key)")
        }
    }
}
