import KubeWatch
import Model
import Reporting
import Wire

/// What people are told about the active plan: the journal, Kubernetes Events and the status.
struct Report: Sendable {
    /// The most Services that a line of the journal names.
    private static let nameLimit = 5
    /// The most Events, and lines about single Services, for one failure.
    private static let eventLimit = 50

    private var outcome = Outcome()
    private var failures: [String: Failure] = [:]

    /// Records the outcome of the plan for the failures `new`. Returns the lines and Events for what has changed.
    mutating func adopt(_ fresh: Outcome, of new: [String: Failure], writesEvents: Bool) -> [BypassController.Directive]
    {
        let old = self
        (outcome, failures) = (fresh, new)
        var directives: [BypassController.Directive] = []
        if let problem = outcome.problem, problem != old.outcome.problem {
            directives.append(.log("\(problem): failed nodes are not bypassed", .cannotBypass))
        }
        for node in Set(failures.keys).union(old.failures.keys).sorted() {
            let (redirected, wasBypassed) = (redirected(from: node), !old.redirected(from: node).isEmpty)
            if let cause = failures[node]?.cause {
                let isNews = cause != old.failures[node]?.cause && cause != .recovering
                if !redirected.isEmpty, isNews || !wasBypassed {
                    directives.append(.log(Self.line(node, cause, redirected), .bypassBegun))
                }
                if isNews { directives += details(of: node, cause, writesEvents: writesEvents) }
            }
            if let count = outcome.resetCounts[node] {
                let text = "reset \(count) connection\(count == 1 ? "" : "s") to pods on node \"\(node)\""
                directives.append(.log(text, .connectionsReset))
            }
            if wasBypassed, redirected.isEmpty {
                directives.append(.log("no longer bypassing node \"\(node)\"", .bypassEnded))
            }
        }
        return directives
    }

    private func redirected(from node: String) -> [ObjectKey] {
        outcome.problem == nil ? outcome.impacts[node]?.lazy.filter(\.isRedirected).map(\.service) ?? [] : []
    }

    private static func line(_ node: String, _ cause: Failure.Cause, _ services: [ObjectKey]) -> String {
        let names = services.prefix(nameLimit).map(\.description) + (services.count > nameLimit ? ["…"] : [])
        return "bypassing node \"\(node)\" (\(cause.words)) for \(services.count) "
            + "Service\(services.count == 1 ? "" : "s"): \(names.joined(separator: ", "))"
    }

    private func details(of node: String, _ cause: Failure.Cause, writesEvents: Bool) -> [BypassController.Directive] {
        let impacts = outcome.impacts[node] ?? []
        let notable = impacts.filter { $0.isDown || $0.exception != nil }
        let worstFirst = notable + impacts.lazy.filter { !$0.isDown && $0.exception == nil }.prefix(Self.eventLimit)
        return worstFirst.prefix(Self.eventLimit).flatMap { impact -> [BypassController.Directive] in
            let text = entry(impact, node, cause, seconds: 0).sentence
            let reason = impact.isDown ? "EndpointsUnreachable" : "BypassingNode"
            return (impact.exception != nil ? [.log(text, .cannotBypass)] : [])
                + (writesEvents ? [.warn(about: impact.service, reason: reason, message: text)] : [])
        }
    }

    private func entry(_ impact: Outcome.Impact, _ node: String, _ cause: Failure.Cause, seconds: Int)
        -> NodeStatus.Bypass
    {
        var impact = impact
        if let problem = outcome.problem { (impact.isRedirected, impact.exception) = (false, problem) }
        return NodeStatus.Bypass(
            service: impact.service.description, node: node, cause: cause, state: impact.state,
            reason: impact.isDown ? reason(whyDown: impact.service, cause) : impact.exception,
            seconds: seconds)
    }

    /// Why a Service cannot be bypassed. What that means for its app is for `Apps` to say.
    private func reason(whyDown service: ObjectKey, _ cause: Failure.Cause) -> String {
        guard service != Outcome.apiService else { return "the only API server is there, and returns with that node" }
        return cause == .recovering
            ? "its only ready pods are there, and have not accepted a probe yet" : "its only pods are there"
    }

    /// Adds the entries to `status`.
    func describe(_ status: inout NodeStatus, at now: Instant) {
        var entries: [NodeStatus.Bypass] = []
        for (node, failure) in failures.sorted(by: { $0.key < $1.key }) {
            let seconds = Int(failure.since.duration(to: now).components.seconds)
            entries += (outcome.impacts[node] ?? []).map { entry($0, node, failure.cause, seconds: seconds) }
        }
        status.bypasses = entries.isEmpty ? nil : entries.sorted { ($0.service, $0.node) < ($1.service, $1.node) }
        status.awaitsOwnPods = outcome.awaited.contains(status.node)
        if let problem = outcome.problem { status.bypassProblem = problem }
    }
}
