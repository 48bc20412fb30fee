import KubeWatch
import Model
import Wire

/// The images and pods of the nodes, which are read only before an eviction. They show the known obstacles to a
/// replacement. `Recovery` deals with the others.
struct Survey {
    /// By node. A kubelet reports only its 50 largest.
    var images: [String: Set<Image>] = [:]
    /// By node.
    var pods: [String: [AppPod]] = [:]

    /// What would keep a replacement of `pod` from starting on some node that the scheduler may choose. `down` are the
    /// Services without a living endpoint.
    func obstacle(to pod: AppPod, in situation: Situation, down: [Service]) -> String? {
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
        for node in targets {
            for (reference, policy) in pod.spec.images {
                guard policy == "Always" || images[node.name]?.contains(Image(reference)) != true else { continue }
                guard policy != "Never" else {
                    return "node \"\(node.name)\" lacks the image \(reference), and its imagePullPolicy is Never"
                }
                if let service = dependency(of: Image(reference), on: node, situation, down: down) {
                    return "node \"\(node.name)\" needs \(service), to pull the image \(reference), and that is down"
                }
            }
        }
        return nil
    }

    /// Names the Service that is `down` and that `node` needs to pull `image`.
    private func dependency(of image: Image, on node: Node, _ situation: Situation, down: [Service]) -> String? {
        if image.needsResolver, let resolver = situation.nameServers(of: node.name).providers(among: down).first {
            return "\(resolver), its only resolver"
        }
        let routes = situation.routing.routes.resolved(among: situation.routing.services.values)
        return down.first { image.isPulled(from: $0, routes: routes) }.map { "\($0.metadata.key), the registry" }
    }
}
