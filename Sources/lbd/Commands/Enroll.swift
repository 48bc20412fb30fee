import ClusterSetup
import Config
import DoctorChecks
internal import Glibc
import Reporting
import System
import Wire
import YAMLParser

/// `lbd enroll`: prepares a cluster, so that its nodes with lbd join. Depending on its `Destination`, standard
/// output gets a kubeconfig, for nodes that do not join by themselves.
struct Enroll: Hashable {
    /// How long `--print` waits for an answer: it also works without a cluster.
    private static let printLimit: Duration = .seconds(10)

    /// The path of the settings, which name the namespaces in which lbd needs rights.
    var configuration: String?
    /// The admin's kubeconfig; nil for the first one in the usual places.
    var kubeconfig: String?
    /// The API server in the kubeconfig for the nodes; nil for the admin's.
    var server: String?
    /// Whether to delete the webhook that a removed MetalLB has left.
    var removesWebhook = false
    /// Whether to save MetalLB's custom resources.
    var keepsMetalLB = false
    /// Whether to make a pool if there is none.
    var usesDHCP = false
    /// Whether the nodes may fetch their kubeconfig.
    var joins = true
    /// Whether lbd may evict pods; nil leaves that as it is.
    var reschedules: Bool?
    /// Whether to print the objects and leave the cluster alone.
    var prints = false
    /// The file with the pools to put into the cluster.
    var pools: String?
    /// Whether standard output gets a report for programs.
    var isJSON = false
    /// Whether to say what would change, and change nothing.
    var isDryRun = false
    /// Whether it is a failure if a node has not joined.
    var requiresAllNodes = false

    /// Returns the exit status.
    func run() -> Int32 {
        let url = server.flatMap { ServerURL($0) }
        if let server, url == nil {
            return Console.fail(
                "--server must be https://HOST:PORT, not \(quoted(server)); see lbd --help",
                status: ExitStatus.wrongUsage)
        }
        let places =
            kubeconfig.map { [$0] } ?? AdminKubeconfig.places { name in getenv(name).map { String(cString: $0) } }
        let hasOtherPurpose: Bool = usesDHCP || reschedules != nil || pools != nil || requiresAllNodes
        let isSummary: Bool =
            isJSON || isDryRun
            || !Destination.current.getsKubeconfig(hasOtherPurpose: hasOtherPurpose, isAskedFor: !joins || url != nil)
        do throws(EnrollmentError) {
            let (configuration, given): (Configuration, PoolsFile?)
            do { configuration = try Configuration.load(self.configuration) } catch { throw .file(error) }
            do { given = try pools.map(PoolsFile.init) } catch { throw .file(error) }
            if prints { return try printObjects(for: try locate(configuration.kubernetes, by: places)) }
            let file = try AdminKubeconfig.first(of: places)
            let enrollment = try Enrollment(kubeconfig: file, brief: isSummary, isDryRun: isDryRun) {
                Console.error($0)
            }
            enrollment.awaitServer()
            let settings = try enrollment.locate(configuration.kubernetes)
            let programs = try apply(given, with: enrollment, settings, mirror: configuration.pools)
            let findings = findings(enrollment, configuration)
            enrollment.report.warnings += findings.filter(\.level.isWrong).map(\.what)
            // Last, where they are seen.
            defer { findings.forEach(warn) }
            if isSummary {
                // Switching rescheduling off is often urgent, and lets no node join.
                let waits: Bool = requiresAllNodes || joins && reschedules != false
                try enrollment.summarize(settings, beside: programs, joins: joins, waits: waits)
            } else {
                guard Console.print(document: try enrollment.kubeconfig(server: url, for: settings).text) else {
                    return Console.fail("cannot write the kubeconfig to standard output")
                }
                try enrollment.printNextMigrationStep(programs, settings)
                if requiresAllNodes { try enrollment.countJoinedNodes(settings, waits: true) }
            }
            return finish(with: enrollment.report)
        } catch {
            for (index, line) in Self.lines(of: error).enumerated() {
                Console.error(index == 0 ? "lbd: \(line)" : line)
            }
            return ExitStatus.failed
        }
    }

    /// Makes the changes in the cluster. Returns MetalLB's programs, if they run.
    private func apply(
        _ given: PoolsFile?, with enrollment: Enrollment, _ settings: Configuration.Kubernetes, mirror: String
    ) throws(EnrollmentError) -> MetalLBPrograms? {
        for name in [settings.namespace, settings.leaseNamespace] { try enrollment.awaitEnd(ofNamespace: name) }
        let isNamespaceNew = try enrollment.lacksNamespace(settings)
        try enrollment.apply(for: settings)
        let programs = try enrollment.programs(settings)
        try enrollment.define(for: programs)
        try enrollment.handleOrphanedWebhook(isToBeRemoved: removesWebhook)
        // MetalLB's removal takes its definitions along, and all resources with them.
        let hasTheirs = try enrollment.foreignDefinition() != nil
        if keepsMetalLB || hasTheirs || programs != nil {
            try enrollment.saveResources(settings)
        } else {
            try enrollment.restoreResources(settings)
        }
        if isNamespaceNew { try enrollment.restorePools(settings, mirror: mirror) }
        if let given { try enrollment.applyPools(given, settings) }
        if usesDHCP { try enrollment.createPool(settings, mirror: mirror) }
        try enrollment.permitPasswords(settings)
        try enrollment.annotateSecret(withMetalLB: settings.unusualPlace)
        try enrollment.permitJoining(joins)
        try enrollment.permitRescheduling(reschedules)
        return programs
    }

    /// Prints the `report` if that was asked for. Returns the exit status.
    private func finish(with report: EnrollmentReport) -> Int32 {
        if isJSON, !Console.print(document: report.json) { return Console.fail("cannot write to standard output") }
        guard requiresAllNodes, !report.missingNodes.isEmpty else { return ExitStatus.done }
        return Console.fail(
            "lbd has not joined on \(report.missingNodes.joined(separator: ", ")): "
                + "check that the node is on, and run systemctl status lbd there")
    }

    /// For `--print`: the `settings` with the namespace and the Secret that MetalLB has. They come from an earlier
    /// enrollment of this node, or else from the cluster, which is only read.
    private func locate(
        _ settings: Configuration.Kubernetes, by places: [String]
    ) throws(EnrollmentError) -> Configuration.Kubernetes {
        guard !settings.isNamespaceGiven else { return settings }
        if kubeconfig == nil, File.exists(settings.kubeconfig) {
            do { return settings.with(try Kubeconfig.load(settings.kubeconfig).metalLB) } catch { throw .file(error) }
        }
        do throws(EnrollmentError) {
            let file: String = try AdminKubeconfig.first(of: places)
            return try Enrollment(kubeconfig: file, brief: true, limit: Self.printLimit) { Console.error($0) }
                .locate(settings)
        } catch {
            guard kubeconfig == nil else { throw error }
            Console.error(
                "warning: cannot read the cluster, so the output assumes the Secret \(settings.gossipSecret); that is "
                    + "wrong if MetalLB was installed with Helm: use --kubeconfig FILE to find out")
            return settings
        }
    }

    private func printObjects(for settings: Configuration.Kubernetes) throws(EnrollmentError) -> Int32 {
        let text = try Enrollment.text(
            for: settings, usesDHCP: usesDHCP, joins: joins, reschedules: reschedules == true)
        return Console.print(document: text) ? ExitStatus.done : Console.fail("cannot write to standard output")
    }

    /// Two errors have several lines. A line break in what they quote does not make another.
    static func lines(of error: EnrollmentError) -> [String] {
        switch error {
        case .file(let errors): errors.diagnostics.map(\.description)
        case .noKubeconfig(let problems):
            "\(EnrollmentError.noKubeconfig(problems.map { printable($0) }))".split(separator: "\n").map(String.init)
        default: [error.description]
        }
    }

    /// What `lbd doctor` would warn of on this node. lbd is enrolled by now, so a failure here is only a warning.
    private func findings(_ enrollment: Enrollment, _ configuration: Configuration) -> [Finding] {
        var findings = ((try? Examination(configuration).firewall()) ?? []).filter {
            $0.level == .hint || $0.level.isWrong
        }
        do throws(EnrollmentError) {
            let role = K3s.role()
            let cluster = try enrollment.cleanUpAfterServiceLB(role: role, node: configuration.node)
            let enabled = ServiceLBCheck.findingIfEnabled(
                role: role, cluster: cluster, configuredClass: configuration.kubernetes.loadBalancerClass)
            if let enabled, enabled.level != .fine { findings.append(enabled) }
        } catch {
            enrollment.warn("cannot check for k3s's ServiceLB: \(error)")
        }
        return findings
    }

    private func warn(_ finding: Finding) {
        Console.error("\(finding.level.rawValue): \(finding.what)")
        for line in finding.adviceLines { Console.error("  " + line) }
    }
}
