import FoundationEssentials
internal import Glibc
import KubeWatch
import Wire
import YAMLParser

/// Deals with k3s's ServiceLB: removes its finalizer once it is disabled.
extension Enrollment {
    /// How long a k3s server that was just restarted may take to update its Node.
    private static let restartLimit = Duration.seconds(20)
    /// How old the Lease of a running cloud controller may be, with time for a restart.
    private static let leaseLimitSeconds = 600.0

    /// Removes the finalizer where that is safe. Returns what the Nodes show of ServiceLB. `role` is that of this
    /// host, whose name is `node`.
    package func cleanUpAfterServiceLB(role: K3s.Role, node: String) throws(EnrollmentError) -> K3sCluster {
        let deadline = loop.now.advanced(by: Self.restartLimit)
        var nodes = try send(.get, "/api/v1/nodes", to: "read the Nodes").body
        var isTold = false
        while case .server(.disabled) = role, !report.isDryRun, loop.now < deadline,
            K3sCluster(nodeList: nodes, services: []).enabledServers.contains(node)
        {
            if !isTold { printLine("waiting for k3s to restart without ServiceLB") }
            isTold = true
            usleep(4 * Self.pauseMicroseconds)
            nodes = try send(.get, "/api/v1/nodes", to: "read the Nodes").body
        }
        let cluster = K3sCluster(nodeList: nodes, services: [])
        if cluster.isServiceLBGone(role: role) {
            try removeFinalizers(K3sCluster(nodeList: nodes, services: try services()))
        }
        return cluster
    }

    /// All Services, read in pages, because the size of an answer is limited.
    private func services() throws(EnrollmentError) -> [JSONValue] {
        var services: [JSONValue] = []
        var next = ""
        repeat {
            let reply = try send(.get, "/api/v1/services?limit=200&continue=\(next)", to: "read the Services")
            let page = JSONValue(parsing: reply.body)
            services += page?["items"]?.elements ?? []
            next = page?["metadata"]?["continue"]?.string ?? ""
        } while !next.isEmpty
        return services
    }

    private func removeFinalizers(_ cluster: K3sCluster) throws(EnrollmentError) {
        guard !cluster.finalized.isEmpty else { return }
        let names = { (keys: [ObjectKey]) in quotedList(keys.map { "\($0)" }) }
        if let other = try otherCloudController(cluster) {
            return printLine(
                "kept the finalizer \(K3sCluster.finalizer) on \(names(cluster.finalized)): another cloud controller "
                    + "(\(printable(other))) may need it")
        }
        // The server takes this one entry out of the current list, so a finalizer that is added meanwhile stays.
        let change: JSONValue = [
            "metadata": ["$deleteFromPrimitiveList/finalizers": .array([.string(K3sCluster.finalizer)])]
        ]
        let body = Request.Body(contentType: "application/strategic-merge-patch+json", bytes: change.bytes)
        var freed: [ObjectKey] = []
        for key in cluster.finalized {
            do throws(EnrollmentError) {
                _ = try send(
                    .patch, "/api/v1/namespaces/\(key.namespace)/services/\(key.name)", body: body,
                    to: "remove ServiceLB's finalizer from the Service \(key)", mayLack: true)
                freed.append(key)
                record(.updated, of: "Service \(key)")
            } catch {
                // An admission webhook may refuse one Service and accept the others.
                if case .unreachable = error { throw error }
                warn("\(error)")
            }
        }
        guard !freed.isEmpty else { return }
        printResult("removed ServiceLB's leftover finalizer from \(names(freed)): it would make `kubectl delete` hang")
    }

    private func otherCloudController(_ cluster: K3sCluster) throws(EnrollmentError) -> String? {
        if let provider = cluster.otherProvider { return provider }
        let reply = try send(.get, "/apis/coordination.k8s.io/v1/leases", to: "read the Leases")
        let limit = Date(timeIntervalSince1970: Double(reply.dateSeconds ?? 0) - Self.leaseLimitSeconds)
        return K3sCluster.otherController(
            in: JSONValue(parsing: reply.body)?["items"]?.elements ?? [], renewedAfter: limit.formatted(.iso8601))
    }
}
