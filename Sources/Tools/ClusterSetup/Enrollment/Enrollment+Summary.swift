import Config
import FoundationEssentials
internal import Glibc
import KubeWatch
import Model

/// What a person at a terminal wants to know after `lbd enroll`.
extension Enrollment {
    /// How long to wait for the nodes: each asks for its kubeconfig again and again.
    private static let joiningLimit = RootServices.joinPeriod + .seconds(10)

    /// Prints what was done, which nodes have joined, which pools there are, and what comes next. If the nodes do not
    /// join by themselves, says how they do. `programs` are those of MetalLB that run. Unless it `waits`, it tells
    /// the present state.
    package func summarize(
        _ settings: Configuration.Kubernetes, beside programs: MetalLBPrograms?, joins: Bool, waits: Bool
    ) throws(EnrollmentError) {
        guard !report.isDryRun else {
            (report.nodes, report.pools) = (try nodes(settings), try poolNames(settings))
            return printLine(
                "dry run: \(report.changes.isEmpty ? "there is nothing to change" : "nothing was changed")")
        }
        try token()
        printLine("lbd's service account and RBAC rules are in place")
        let nodes: JoinedNodes = try countJoinedNodes(settings, waits: waits)
        if joins {
            printLine(nodes.text)
        } else {
            printLine(
                "the nodes will not join automatically: run sudo lbd enroll --no-join > kubeconfig, and install it on "
                    + "each node as /etc/lbd/kubeconfig, owned by root:lbd, with mode 0640")
        }
        let pools = try poolNames(settings)
        report.pools = pools
        printLine(
            pools.isEmpty
                ? "there are no pools yet: sudo lbd enroll --dhcp gets addresses from your router; to choose "
                    + "your own, see man lbd-pools.yaml"
                : "pools: \(pools.joined(separator: ", "))")
        guard try !printNextMigrationStep(programs, settings), !pools.isEmpty else { return }
        let hasServiceLB: Bool = try !readNodes().serviceLBServers.isEmpty
        let name: String? = settings.loadBalancerClass ?? (hasServiceLB ? Settings.ownClass : nil)
        let option: String = name.map { #" --overrides='{"spec":{"loadBalancerClass":"\#($0)"}}'"# } ?? ""
        printLine("next: kubectl expose deployment NAME --type=LoadBalancer --port=80\(option)")
    }

    /// The cluster's nodes: now or, if it `waits`, when all have joined or the time is over.
    @discardableResult
    package func countJoinedNodes(
        _ settings: Configuration.Kubernetes, waits: Bool
    ) throws(EnrollmentError) -> JoinedNodes {
        let deadline = loop.now.advanced(by: waits ? Self.joiningLimit : .zero)
        var nodes = try nodes(settings)
        if waits, !nodes.missing.isEmpty { printLine("waiting for the nodes to join") }
        while !nodes.missing.isEmpty, loop.now < deadline {
            usleep(4 * Self.pauseMicroseconds)
            nodes = try self.nodes(settings)
        }
        report.nodes = nodes
        return nodes
    }

    private func nodes(_ settings: Configuration.Kubernetes) throws(EnrollmentError) -> JoinedNodes {
        let nodes = try readNodes()
        let path = "/apis/coordination.k8s.io/v1/namespaces/\(settings.leaseNamespace)/leases"
        let reply = try send(.get, path, to: "read the Leases")
        let now = Date(timeIntervalSince1970: Double(reply.dateSeconds ?? 0))
        let leases = JSONValue(parsing: reply.body)?["items"]?.elements ?? []
        return JoinedNodes(nodes: nodes, leases: leases, now: now)
    }

    func readNodes() throws(EnrollmentError) -> [Node] {
        Node.list(in: try send(.get, "/api/v1/nodes", to: "read the Nodes").body)
    }

    private func poolNames(_ settings: Configuration.Kubernetes) throws(EnrollmentError) -> [String] {
        let pools = try resources(settings).filter { $0.kind == .ipAddressPool }
        guard pools.isEmpty else { return pools.map(\.metadata.key.name).sorted() }
        let configMap = try readConfigMap(settings).flatMap { JSONValue(parsing: $0) }
        guard let text = configMap?["data"]?["config"]?.string else { return [] }
        // The daemon says what is wrong with it.
        return (try? PoolsReader.readRight(Array(text.utf8), file: settings.configMapName))?.pools.pools.map(\.name)
            ?? []
    }
}
