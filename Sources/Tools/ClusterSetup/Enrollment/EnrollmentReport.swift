import KubeWatch

/// What a run of `lbd enroll` has changed and found, for `--json`.
package final class EnrollmentReport {
    /// What was done to an object.
    enum Action: String {
        case created = "created", updated = "updated", deleted = "deleted"
    }

    /// Whether the changes were left out.
    package let isDryRun: Bool
    /// The warnings, without their prefix.
    package var warnings: [String] = []
    private(set) var changes: [(object: String, action: Action)] = []
    var nodes: JoinedNodes?
    var pools: [String] = []

    init(isDryRun: Bool) { self.isDryRun = isDryRun }

    /// The Nodes on which lbd has not joined, ascending.
    package var missingNodes: [String] { nodes.map { ($0.missing + $0.unreachable).sorted() } ?? [] }

    /// Records a change, unless an earlier step has changed the same object. Returns whether it was recorded.
    func record(_ action: Action, of object: String) -> Bool {
        guard !changes.contains(where: { $0.object == object }) else { return false }
        changes.append((object, action))
        return true
    }

    /// One JSON object.
    package var json: String {
        func list(_ texts: [String]) -> JSONValue { .array(texts.map(JSONValue.string)) }
        let object: JSONValue = [
            "changed": .boolean(!changes.isEmpty), "dryRun": .boolean(isDryRun),
            "changes": .array(changes.map { ["object": .string($0.object), "action": .string($0.action.rawValue)] }),
            "joinedNodes": list(nodes?.joined ?? []), "missingNodes": list(missingNodes), "pools": list(pools),
            "warnings": list(warnings),
        ]
        return String(decoding: object.bytes, as: UTF8.self)
    }
}
