import Config
import KubeWatch
import Model
import System
import YAMLParser

/// Gives the cluster pools: one that needs no decision, because the network's DHCP server gives the addresses, or those
/// that it has lost.
extension Enrollment {
    static let leasedPool = """
        address-pools:
        - name: home
          protocol: layer2
          addresses: [dhcp]

        """

    /// Makes the pool, unless the cluster has pools. If the mirror at `path` shows that a DHCP pool is active beside
    /// IPAddressPools, its ConfigMap is brought back.
    package func createPool(_ settings: Configuration.Kubernetes, mirror path: String) throws(EnrollmentError) {
        let (lacksConfigMap, lacksResources) = (try lacksConfigMap(settings), try lacksResources(settings))
        if lacksConfigMap, lacksResources {
            try apply(Self.configMap(Self.leasedPool, settings))
            let subject: String =
                try readNodes().serviceLBServers.isEmpty
                ? "Services of type LoadBalancer" : "the Services that lbd serves"
            printResult("\(subject) get their addresses from this network's DHCP server")
        } else if lacksConfigMap, case (let text?, _?) = Self.mirrored(at: path) {
            try apply(Self.configMap(text, settings))
            printResult("restored the ConfigMap \(settings.configMapName) from \(path)")
        } else {
            printLine("the cluster already has pools, so --dhcp changes nothing")
        }
    }

    /// Puts the pools of `file` into the ConfigMap.
    package func applyPools(_ file: PoolsFile, _ settings: Configuration.Kubernetes) throws(EnrollmentError) {
        try apply(Self.configMap(file.text, settings))
        guard try !lacksResources(settings), !file.pools.pools.allSatisfy(\.isLeased) else { return }
        warn(
            "the cluster has IPAddressPools, so lbd ignores the ranges of --pools: edit or delete them with kubectl")
    }

    /// Whether the namespace of the pools does not exist.
    package func lacksNamespace(_ settings: Configuration.Kubernetes) throws(EnrollmentError) -> Bool {
        try read("Namespace \(settings.namespace)", at: "/api/v1/namespaces/\(settings.namespace)") == nil
    }

    /// Brings back the pools of a namespace that was deleted, from the mirror at `path`.
    package func restorePools(_ settings: Configuration.Kubernetes, mirror path: String) throws(EnrollmentError) {
        guard try lacksConfigMap(settings), try lacksResources(settings) else { return }
        let (text, resources) = Self.mirrored(at: path)
        // The resources first: the daemons refuse a ConfigMap that lacks their addresses.
        if let resources { try restore(resources, settings) }
        if let text { try apply(Self.configMap(text, settings)) }
        if text != nil || resources != nil { printResult("restored the pools from \(path)") }
    }

    private static func mirrored(at path: String) -> (configMap: String?, resources: String?) {
        Mirror.sources(of: (try? TextFile.read(path, limit: YAML.maximumLength)) ?? [])
    }

    /// The JSON of the pools' ConfigMap; nil if there is none.
    func readConfigMap(_ settings: Configuration.Kubernetes) throws(EnrollmentError) -> [UInt8]? {
        let path = "/api/v1/namespaces/\(settings.namespace)/configmaps/\(settings.configMap)"
        return try read("ConfigMap \(settings.configMapName)", at: path)
    }

    // These two count what a dry run would have created by now.
    private func lacksConfigMap(_ settings: Configuration.Kubernetes) throws(EnrollmentError) -> Bool {
        try readConfigMap(settings) == nil
            && !report.changes.contains { $0.object == "ConfigMap \(settings.configMapName)" }
    }

    private func lacksResources(_ settings: Configuration.Kubernetes) throws(EnrollmentError) -> Bool {
        try !resources(settings).contains { $0.kind == .ipAddressPool }
            && !report.changes.contains { $0.object.hasPrefix("IPAddressPool ") }
    }

    static func configMap(_ text: String, _ settings: Configuration.Kubernetes) -> String {
        """
        apiVersion: v1
        kind: ConfigMap
        metadata:
          namespace: \(settings.namespace.quotedForYAML)
          name: \(settings.configMap.quotedForYAML)
        data:
          config: \(text.quotedForYAML)

        """
    }
}
