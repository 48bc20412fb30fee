import KubeWatch
import Model
import Wire

/// The images and pods of the nodes, which are read only before an eviction. They show the known problems for a
/// replacement. `Recovery` deals with the others.
struct Survey {
    /// The Services without a living endpoint, and the routes that may lead to them.
    struct Down {
        var services: [Service]
        var routes: [WebRoute]

        init(_ situation: Situation, lost: Set<String>) {
            let all = situation.routing.services
            services = all.keys.filter { situation.isDown($0, lost: lost) }.sorted().compactMap { all[$0] }
            routes = situation.routing.routes.resolved(among: all.values)
        }
    }

    /// By node. A kubelet reports only its 50 largest.
    var images: [String: Set<Image>] = [:]
    /// By node.
    var pods: [String: [AppPod]] = [:]

    /// What would keep a replacement of `pod` from starting on some node that the scheduler may choose.
    func replacementProblem(for pod: AppPod, in situation: Situation, down: Down) -> String? {
        let (nodes, neighbours) = (situation.nodes, Array(pods.values.joined()))
        var targets = nodes.values.filter(pod.spec.fits).sorted { $0.name < $1.name }
        if targets.isEmpty { return "no other node matches its nodeSelector, node affinity and tolerations" }
        targets = pod.apart(from: neighbours, on: targets, among: nodes)
        if targets.isEmpty { return "no other node meets the required pod anti-affinity" }
        targets = pod.spread(among: neighbours, on: targets, among: nodes)
        if targets.isEmpty { return "no other node meets its topology spread constraints" }
        if let node = targets.first(where: situation.isUnreachable) {
            return "node \"\(node.name)\" could get its replacement, but is unreachable too and has no taint yet"
        }
        for (reference, policy) in pod.spec.images {
            let image = Image(reference)
            for node in targets.map(\.name) where policy == "Always" || images[node]?.contains(image) != true {
                guard policy != "Never" else {
                    return "node \"\(node)\" lacks the image \(reference), and its imagePullPolicy is Never"
                }
                if let service = down.dependency(of: image, resolvingBy: situation.nameServers(of: node)) {
                    return "node \"\(node)\" needs \(service), to pull the image \(reference), and that is down"
                }
            }
        }
        return nil
    }
}

extension Survey.Down {
    /// Names the Service that a node with these DNS `servers` needs to pull `image`.
    fileprivate func dependency(of image: Image, resolvingBy servers: NameServers) -> String? {
        if image.needsResolver, let resolver = servers.backingServices(among: services).first {
            return "\(resolver), its only resolver"
        }
        return image.registry(among: services, routes: routes).map { "\($0), the registry" }
    }
}
