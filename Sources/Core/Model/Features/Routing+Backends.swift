import KubeWatch

extension Routing {
    /// Why a route's backend serves no request.
    package enum BackendFault { case noService, noPort, noPods }

    /// What is wrong with `backend`, as far as the objects show.
    package func backendFault(of backend: WebRoute.Backend) -> BackendFault? {
        guard let service = services[backend.service] else { return .noService }
        let isServing = slices.endpoints(of: backend.service).contains(where: \.isServing)
        // The type ExternalName leads out of the cluster.
        if service.clusterIP.isEmpty, !isServing { return nil }
        guard service.proxying.ports.contains(where: { $0.isCalled(backend.port) }) else { return .noPort }
        return isServing ? nil : .noPods
    }

    /// All routes, ascending, each with the LoadBalancer Service of its controller.
    package var controlledRoutes: [(route: WebRoute, controller: ObjectKey?)] {
        let all = routes.resolved(among: services.values)
        let addresses = Set(all.flatMap(\.addresses).map(Service.Ingress.ip))
        guard !addresses.isEmpty else { return all.map { ($0, nil) } }
        // Of Services that share an address, the controller is the one on a standard port.
        func rank(_ service: Service) -> (Int, ObjectKey) {
            (service.ports.contains { [80, 443].contains($0.number) } ? 0 : 1, service.metadata.key)
        }
        let assignees = services.values.filter { $0.ingress.contains(where: addresses.contains) }
        let byAddress = Dictionary(assignees.flatMap { service in service.ingress.map { ($0, service) } }) {
            rank($0) < rank($1) ? $0 : $1
        }
        return all.map { ($0, $0.addresses.compactMap { byAddress[.ip($0)]?.metadata.key }.first) }
    }
}
