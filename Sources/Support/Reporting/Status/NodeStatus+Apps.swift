import Model

extension NodeStatus {
    /// An Ingress, HTTPRoute or IngressRoute.
    package struct Route: Codable, Hashable, Sendable {
        /// Which of the three it is.
        package var kind: String
        /// `NAMESPACE/NAME`.
        package var name: String
        /// `NAMESPACE/SERVICE:PORT`, ascending.
        package var backends: [String]
        /// Why it, or one of its backends, serves no request.
        package var outage: Overview.Outage?

        /// A route with these fields.
        package init(kind: String, name: String, backends: [String], outage: Overview.Outage?) {
            (self.kind, self.name, self.backends, self.outage) = (kind, name, backends, outage)
        }

        /// Its kind and name, for messages.
        package var title: String { "\(kind) \(name)" }
    }

    /// What the loss of a node would take down. Services are `NAMESPACE/NAME`, ascending.
    package struct Risk: Codable, Hashable, Sendable {
        /// The node.
        package var node: String
        /// The LoadBalancer Services and backends of routes whose only ready pods are there.
        package var apps: [String] = []
        /// The Services of ingress controllers whose only ready pods are there.
        package var controllers: [String] = []
        /// The backends of their routes, other than `apps`.
        package var behindControllers: [String] = []
        /// The other Services whose only ready pods are there, such as databases.
        package var internalServices: [String] = []
        /// Whether the cluster's DNS runs only there.
        package var onlyDNS = false
        /// Whether it is the only control plane.
        package var onlyControlPlane = false
        /// What would help, in whole sentences; nil if nothing depends on the node.
        package var advice: String?

        /// A node on which nothing depends.
        package init(node: String) { self.node = node }

        /// Whether anything depends on the node.
        package var isEmpty: Bool { self == Risk(node: node) }
    }

    /// What the loss of a node would take down, such as "Jellyfin and Pi-hole; cluster DNS, and …".
    package func losses(in risk: Risk) -> String {
        let byService = Dictionary<String?, [App]>(grouping: apps ?? [], by: \.service)
        func list(_ services: [String], isRouted: Bool = false) -> String? {
            let names: [String] = services.prefix(Self.riskLimit).flatMap { service -> [String] in
                byService[service]?.filter { !isRouted || !$0.isService }.map(\.name) ?? [service]
            }
            let more: Int = max(0, services.count - Self.riskLimit)
            return names.isEmpty ? nil : Words.list(names, limit: Self.riskLimit, more: more)
        }
        let behind: String = list(risk.behindControllers, isRouted: true).map { ", and with it \($0)" } ?? ""
        let parts: [String] = [
            list(risk.apps), list(risk.controllers).map { "the ingress controller \($0)\(behind)" },
            risk.onlyDNS ? "cluster DNS, and every app that looks up a name" : nil,
            list(risk.internalServices).map { "whatever needs \($0)" },
            risk.onlyControlPlane ? "the only control plane, so that no pod is replaced" : nil,
        ].compactMap { $0 }
        return parts.isEmpty ? "no app" : parts.joined(separator: "; ")
    }

    /// The most names in one list of `losses`.
    private static let riskLimit: Int = 40

    /// What follows from `forbiddenRoutes`, without a full stop.
    package var routeRestriction: String? {
        forbiddenRoutes.map {
            "lbd has no permission to read \($0.joined(separator: ", ")) objects, so their apps get no tiles, "
                + ".local names or bypass"
        }
    }

    /// The `notes`, and the `routeRestriction` with its cure.
    package var allNotes: [String] {
        (notes ?? []) + (routeRestriction.map { ["\($0): if that lasts, run `sudo lbd enroll`"] } ?? [])
    }
}
