import Config
import KubeWatch

/// Finds MetalLB in the cluster. Its Helm chart puts it, and so the resources that count, into a namespace of the
/// user's choice.
extension Enrollment {
    private static let chartLabel = "app.kubernetes.io%2Fname%3Dmetallb"

    /// The `settings`, with the namespace and the Secret that MetalLB has in this cluster, unless they name a
    /// namespace.
    package func locate(_ settings: Configuration.Kubernetes) throws(EnrollmentError) -> Configuration.Kubernetes {
        guard !settings.isNamespaceGiven else { return settings }
        let pools = try namespaces(at: "/apis/metallb.io/v1beta1/ipaddresspools", "IPAddressPools")
        let controllers = try namespaces(
            at: "/apis/apps/v1/deployments?labelSelector=\(Self.chartLabel)", "Deployments")
        var namespace = Self.choose(pools: pools, controllers: controllers)
        if pools.isEmpty, controllers.isEmpty { namespace = try savedNamespace(settings) }
        guard let namespace else {
            if !pools.isEmpty {
                warn(
                    "there are IPAddressPools in several namespaces, \(pools.sorted().joined(separator: ", ")): "
                        + "lbd uses those in \(settings.namespace); to use others, "
                        + "set `kubernetes.namespace` in lbd.yaml")
            }
            return settings
        }
        let secrets = try objects(at: "/api/v1/namespaces/\(namespace)/secrets", "Secrets").compactMap {
            $0["metadata"]?["name"]?.string
        }
        var own = secrets.filter { $0.hasSuffix("-memberlist") }
        if own.isEmpty {
            // The Secret may have been deleted with its namespace. Running daemons still need the right to that name.
            let account = try send(.get, AccountSecret.path, to: "read the Secret \(AccountSecret.key)", mayLack: true)
            if let noted = AccountSecret(account.body)?.metalLB, noted.namespace == namespace { own = [noted.secret] }
        }
        let secret = secrets.contains(settings.gossipSecretName) || own.count != 1 ? settings.gossipSecretName : own[0]
        let place = Credentials.MetalLBPlace(namespace: namespace, secret: secret)
        let located = settings.with(place)
        if located != settings {
            printLine("MetalLB is in the namespace \(namespace), its memberlist Secret is \(secret)")
        }
        return located
    }

    /// The namespace whose resources count; nil for the usual one. `pools` are those that have IPAddressPools,
    /// `controllers` those where MetalLB's chart is installed.
    static func choose(pools: Set<String>, controllers: Set<String>) -> String? {
        let candidates = pools.isEmpty ? controllers : pools
        guard candidates.count > 1 else { return candidates.first }
        let both = candidates.intersection(controllers)
        return both.count == 1 ? both.first : nil
    }

    /// MetalLB's programs in the namespace of `settings`; nil if there are none.
    package func programs(_ settings: Configuration.Kubernetes) throws(EnrollmentError) -> MetalLBPrograms? {
        let path = "/apis/apps/v1/namespaces/\(settings.namespace)"
        return MetalLBPrograms(
            namespace: settings.namespace, deployments: try objects(at: "\(path)/deployments", "Deployments"),
            daemonSets: try objects(at: "\(path)/daemonsets", "DaemonSets"))
    }

    /// Says what comes next on the way from MetalLB, whose `programs` run, to lbd. Returns false where no MetalLB is,
    /// and so nothing to say.
    @discardableResult
    package func printNextMigrationStep(
        _ programs: MetalLBPrograms?, _ settings: Configuration.Kubernetes
    ) throws(EnrollmentError) -> Bool {
        if let programs {
            try printMetalLBDifferences(programs, settings)
            printLine("next, when lbd runs on each node: \(programs.removal)")
            return true
        }
        guard let definition = try foreignDefinition() else { return false }
        let annotations = definition["metadata"]?["annotations"]
        let namespace = annotations?["meta.helm.sh/release-namespace"]?.string ?? settings.namespace
        let removal =
            annotations?["meta.helm.sh/release-name"]?.string.map { "helm uninstall \($0) -n \(namespace)" }
            ?? "kubectl delete -f the manifest that MetalLB was installed with"
        printLine(
            "next, to remove the rest of MetalLB when `lbd status` shows a node for each Service: \(removal); "
                + "then lbd enroll --remove-metallb-webhook")
        return true
    }

    /// Says what lbd does otherwise than this MetalLB, and the setting that changes it.
    private func printMetalLBDifferences(
        _ programs: MetalLBPrograms, _ settings: Configuration.Kubernetes
    ) throws(EnrollmentError) {
        if let theirs = programs.loadBalancerClass, theirs != settings.loadBalancerClass {
            warn(
                "MetalLB serves the Services of the class \(theirs) here; to have lbd serve them, set "
                    + "`kubernetes.loadBalancerClass` to \(theirs) in lbd.yaml on each node")
        }
        guard programs.ignoresExclusion else { return }
        let label = "node.kubernetes.io/exclude-from-external-load-balancers"
        let excluded = try objects(at: "/api/v1/nodes", "Nodes").filter { $0["metadata"]?["labels"]?[label] != nil }
        guard !excluded.isEmpty else { return }
        let names = excluded.compactMap { $0["metadata"]?["name"]?.string }.joined(separator: " ")
        warn(
            "MetalLB also announces from nodes that a label excludes from load balancers; to let lbd do so: "
                + "kubectl label node \(names) \(label)-")
    }

    private func namespaces(at path: String, _ kind: String) throws(EnrollmentError) -> Set<String> {
        Set(try objects(at: path, kind).compactMap { $0["metadata"]?["namespace"]?.string })
    }

    /// The items of a list; none if the cluster does not have it.
    func objects(at path: String, _ kind: String) throws(EnrollmentError) -> [JSONValue] {
        guard let list = try read(kind, at: path) else { return [] }
        return JSONValue(parsing: list)?["items"]?.elements ?? []
    }
}
