import KubeWatch
import Model

/// Whether this node can resolve names while its cluster is down, as after a power cut.
enum ResolverCheck {
    static func findings(_ servers: NameServers, _ routing: Routing) -> [Finding] {
        let providers = servers.backingServices(among: routing.services.values)
        guard !providers.isEmpty else { return [] }
        let names = providers.map { "the Service \($0)" }.joined(separator: " and ")
        return [
            .warning(
                .resolver,
                "this node resolves names only by \(names): while that is down, as after a power cut, the node can "
                    + "neither pull an image nor set its clock",
                advice: "Give the node a DNS server outside the cluster, such as the router. See the Pi-hole recipe.")
        ]
    }
}
