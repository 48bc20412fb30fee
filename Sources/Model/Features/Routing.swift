import KubeWatch

/// The objects by which kube-proxy and ingress controllers forward traffic. Another thread may read them.
package struct Routing: Sendable {
    /// All Services, of any type.
    package var services: [ObjectKey: Service]
    /// All EndpointSlices.
    package var slices: EndpointSlices
    /// The Ingresses, once a feature has asked for them.
    package var ingresses: [ObjectKey: Ingress]

    /// These objects; none by default.
    package init(
        services: [ObjectKey: Service] = [:], slices: EndpointSlices = EndpointSlices(),
        ingresses: [ObjectKey: Ingress] = [:]
    ) {
        (self.services, self.slices, self.ingresses) = (services, slices, ingresses)
    }
}
