import Model
import Reporting

/// The problems of Services that are in no incident, and not expected.
struct ServiceProblems {
    var status: NodeStatus

    /// Each with the name of its app. Alike ones are one line.
    var lines: [Markup] {
        let expected = Set<String>((status.apps ?? []).filter { Tone($0.state, $0.suppression) == .calm }.map(\.object))
        let found: [(object: String, cause: String)] =
            status.services.compactMap { service in
                guard
                    service.outage?.isDown != true
                        || service.outage?.kind == Overview.Outage.Kind.foreignStatus.rawValue,
                    let cause = service.problem ?? service.outage?.cause
                else { return nil }
                return ("Service \(service.namespace)/\(service.name)", cause)
            }.filter { !expected.contains($0.object) }
        guard !found.isEmpty else { return [] }
        let names: [String: [String]] = status.appNames
        return Dictionary(grouping: found) { Likeness.pattern(of: $0.cause) }.sorted { $0.key < $1.key }.map {
            _, group in
            let apps: String = Words.list(group.map { names[$0.object]?.first ?? $0.object }, limit: 3)
            return "<b>A warning about \(apps).</b> <small>\(group[0].object): \(group[0].cause)</small>"
        }
    }
}
