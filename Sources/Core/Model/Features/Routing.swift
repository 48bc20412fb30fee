import KubeWatch

/// The objects by which kube-proxy and ingress controllers forward traffic. Another thread may read them.
package struct Routing: Sendable {
    /// All Services, of any type.
    package var services: [ObjectKey: Service]
    /// All EndpointSlices.
    package var slices: EndpointSlices
    /// The routes, once a feature has asked for them.
    package var routes: WebRoutes

    /// These objects; none by default.
    package init(
        services: [ObjectKey: Service] = [:], slices: EndpointSlices = EndpointSlices(), routes: WebRoutes = WebRoutes()
    ) { (self.services, self.slices, self.routes) = (services, slices, routes) }
}
