import Config
import KubeWatch

/// Makes a pool that needs no decision: the network's DHCP server gives the addresses.
extension Enrollment {
    /// Makes the pool, unless the cluster has pools.
    package func createPool(_ settings: Configuration.Kubernetes) throws(EnrollmentError) {
        let path = "/api/v1/namespaces/\(settings.namespace)/configmaps/\(settings.configMap)"
        let action = "read the ConfigMap \(settings.configMapName)"
        let hasConfigMap = try send(.get, path, to: action, mayLack: true).status != 404
        let hasPools = try resources(settings).contains { $0.kind == .ipAddressPool }
        guard !hasConfigMap, !hasPools else {
            return tell("the cluster already has pools, so --dhcp changes nothing")
        }
        try apply(
            """
            apiVersion: v1
            kind: ConfigMap
            metadata:
              namespace: \(settings.namespace.quotedForYAML)
              name: \(settings.configMap.quotedForYAML)
            data:
              config: |
                address-pools:
                - name: home
                  protocol: layer2
                  addresses: [dhcp]

            """)
        tell("Services of type LoadBalancer get their addresses from this network's DHCP server")
    }
}
