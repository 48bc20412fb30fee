import KubeWatch

/// MetalLB's webhook, which judges each change of its custom resources. If it stays behind when MetalLB is removed,
/// Kubernetes refuses each change.
extension Enrollment {
    private static let webhook = "metallb-webhook-configuration"
    private static let path =
        "/apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations/\(webhook)"

    /// Looks whether the webhook has outlived MetalLB's controller. If so, removes it, or says how to.
    package func handleOrphanedWebhook(isToBeRemoved: Bool) throws(EnrollmentError) {
        let name = "ValidatingWebhookConfiguration \(Self.webhook)"
        guard let found = try read(name, at: Self.path), let service = Self.service(askedBy: found) else { return }
        guard try !isServed(service) else {
            if isToBeRemoved { printLine("\(name): kept, because MetalLB's controller still serves it") }
            return
        }
        guard isToBeRemoved else {
            return warn(
                "MetalLB's controller is gone, and its webhook rejects every change to an IPAddressPool: "
                    + "remove it with `lbd enroll --remove-metallb-webhook`")
        }
        _ = try send(.delete, Self.path, to: "delete the \(name)", mayLack: true)
        record(.deleted, of: name, message: "\(name): removed, because MetalLB's controller is gone")
    }

    /// Whether a Pod stands behind `service`.
    private func isServed(_ service: ObjectKey) throws(EnrollmentError) -> Bool {
        let path = "/api/v1/namespaces/\(service.namespace)/endpoints/\(service.name)"
        guard let answer = try read("Endpoints \(service)", at: path) else { return false }
        // An answer that makes no sense says nothing about the controller.
        guard let endpoints = JSONValue(parsing: answer) else { return true }
        return endpoints["subsets"]?.elements.contains { $0["addresses"]?.elements.isEmpty == false } ?? false
    }

    /// The Service that a ValidatingWebhookConfiguration asks.
    private static func service(askedBy configuration: [UInt8]) -> ObjectKey? {
        let services = JSONValue(parsing: configuration)?["webhooks"]?.elements.compactMap {
            $0["clientConfig"]?["service"]
        }
        guard let service = services?.first, let namespace = service["namespace"]?.string,
            let name = service["name"]?.string
        else { return nil }
        return ObjectKey(namespace: namespace, name: name)
    }
}
