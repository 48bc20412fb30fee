import KubeWatch

/// MetalLB's controller and speakers in a cluster, as its manifests or its Helm chart have installed them.
package struct MetalLBPrograms: Hashable, Sendable {
    /// Where they are.
    let namespace: String
    /// Their names for kubectl, such as `daemonset/speaker`.
    private(set) var names: [String] = []
    /// The class of the Services that they serve; nil for those without a class.
    private(set) var loadBalancerClass: String?
    /// Whether a speaker also answers on a node whose label keeps load balancers away.
    private(set) var ignoresExclusion = false

    /// Finds them among the Deployments and DaemonSets of `namespace`; nil if there are none.
    init?(namespace: String, deployments: [JSONValue], daemonSets: [JSONValue]) {
        self.namespace = namespace
        for (kind, objects) in [("deployment", deployments), ("daemonset", daemonSets)] {
            for object in objects where Self.isMetalLB(object) { add(object, kind) }
        }
        guard !names.isEmpty else { return nil }
    }

    /// The command that ends them, and nothing else of MetalLB.
    var removal: String { "kubectl -n \(namespace) delete \(names.joined(separator: " "))" }

    /// The definition of BGPPeers in `manifest` with a webhook. The controller puts its certificate there, and ends
    /// after ten minutes if it cannot.
    func addingWebhook(to manifest: [UInt8]) -> [UInt8] {
        let webhook =
            "{strategy: Webhook, webhook: {conversionReviewVersions: [v1beta1, v1beta2], clientConfig: {service: "
            + "{name: metallb-webhook-service, namespace: \(namespace.quotedForYAML), path: /convert}}}}"
        return Array(String(decoding: manifest, as: UTF8.self).replacing("{strategy: None}", with: webhook).utf8)
    }

    /// Whether an object is labelled as a part of MetalLB.
    package static func isMetalLB(_ object: JSONValue) -> Bool {
        let labels = object["metadata"]?["labels"]
        return ["app", "app.kubernetes.io/name"].contains { labels?[$0]?.string == "metallb" }
    }

    private mutating func add(_ object: JSONValue, _ kind: String) {
        guard let name = object["metadata"]?["name"]?.string else { return }
        names.append("\(kind)/\(name)")
        let containers = object["spec"]?["template"]?["spec"]?["containers"]?.elements ?? []
        for argument in containers.flatMap({ $0["args"]?.elements ?? [] }).compactMap(\.string) {
            let parts = argument.drop { $0 == "-" }.split(separator: "=", maxSplits: 1).map(String.init)
            switch parts.first {
            case "lb-class": loadBalancerClass = parts.dropFirst().first
            case "ignore-exclude-lb": ignoresExclusion = parts.dropFirst().first != "false"
            default: break
            }
        }
    }
}
