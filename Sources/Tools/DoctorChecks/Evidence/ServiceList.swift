import KubeWatch

/// Reads the API server's lists for `ServicesCheck`, for when the daemon cannot be asked.
enum ServiceList {
    /// How long a new Service may wait for its address, in seconds.
    private static let assignmentSeconds = 20

    /// The LoadBalancer Services among `services`. `slices` are all EndpointSlices, or nil if they are not all known.
    /// `nowSeconds` is the API server's time.
    static func read(_ services: [JSONValue], slices: EndpointSlices?, nowSeconds: Int) -> [ServicesCheck.Listed] {
        let recently = CreationTime(WallTime.text(seconds: nowSeconds - assignmentSeconds, microseconds: 0))
        return services.compactMap { service in
            guard let spec = service["spec"], spec["type"]?.string == "LoadBalancer",
                let metadata = service["metadata"], metadata["deletionTimestamp"]?.string == nil,
                let namespace = metadata["namespace"]?.string, let name = metadata["name"]?.string
            else { return nil }
            let ingress = service["status"]?["loadBalancer"]?["ingress"]?.elements ?? []
            let endpoints = slices?.endpoints(of: ObjectKey(namespace: namespace, name: name))
            return ServicesCheck.Listed(
                namespace: namespace, name: name, loadBalancerClass: spec["loadBalancerClass"]?.string,
                ingress: ingress.compactMap { $0["ip"]?.string ?? $0["hostname"]?.string },
                lacksEndpoints: spec["selector"] != nil && endpoints?.contains(where: \.isServing) == false,
                isNew: CreationTime(metadata["creationTimestamp"]?.string ?? "") > recently)
        }
    }
}
