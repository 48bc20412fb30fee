import Config
import YAMLParser

extension Manifest {
    /// The permissions that the manifest's roles grant, in their order and in the namespaces of the settings.
    /// Permissions that the daemon does not need with these settings are left out.
    ///
    /// - Throws: `ConfigurationError` for what is no list of Kubernetes objects.
    package static func permissions(
        for configuration: Configuration, hasMetalLBResources: Bool = false, in bytes: [UInt8] = bytes
    ) throws(ConfigurationError) -> [Permission] {
        permissions(in: try documents(for: configuration.kubernetes, in: bytes))
            .filter { isNeeded($0, by: configuration, hasMetalLBResources) }
    }

    /// The permissions that `lbd enroll --reschedule` adds.
    package static func reschedulingPermissions() throws(ConfigurationError) -> [Permission] {
        permissions(in: try documents(in: rescheduling))
    }

    private static func permissions(in documents: [Document]) -> [Permission] {
        var permissions: [Permission] = []
        for root in documents.map(\.root) {
            guard let kind = root["kind"]?.string, ["ClusterRole", "Role"].contains(kind) else { continue }
            let namespace = root["metadata"]?["namespace"]?.string
            for rule in root["rules"]?.elements ?? [] { permissions += self.permissions(of: rule, in: namespace) }
        }
        return permissions
    }

    private static func permissions(of rule: YAML.Node, in namespace: String?) -> [Permission] {
        func texts(_ key: String) -> [String] { (rule[key]?.elements ?? []).compactMap(\.string) }
        let names: [String?] = rule["resourceNames"] == nil ? [nil] : texts("resourceNames")
        return texts("apiGroups").flatMap { group in
            texts("resources").flatMap { resource in
                let parts = resource.split(separator: "/", maxSplits: 1).map(String.init)
                return names.flatMap { name in
                    texts("verbs").map { verb in
                        Permission(
                            verb: verb, group: group, resource: parts.first ?? resource,
                            subresource: parts.count > 1 ? parts[1] : nil, namespace: namespace, name: name)
                    }
                }
            }
        }
    }

    private static func isNeeded(
        _ permission: Permission, by configuration: Configuration, _ hasMetalLBResources: Bool
    ) -> Bool {
        // A cluster can do without MetalLB's custom resources, and without the Namespaces that they choose.
        if permission.group == "metallb.io" || permission.resource == "namespaces" { return hasMetalLBResources }
        return switch permission.resource {
        case "pods": configuration.allocate == .auto
        case "secrets": configuration.gossip.takesClusterSecret
        // lbd works without these, and its status says which are missing.
        case "ingresses", "gateways", "httproutes", "ingressroutes": false
        default: true
        }
    }
}
