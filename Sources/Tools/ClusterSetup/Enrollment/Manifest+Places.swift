import Config
import YAMLParser

/// Adapts the manifest to the namespaces and names in lbd.yaml, if they differ from the manifest's.
extension Manifest {
    private static let usual = Configuration.Kubernetes()

    /// The objects, adapted to `settings`: lbd has rights in the namespaces of its ConfigMap and its Leases, and
    /// nowhere else.
    ///
    /// - Throws: `ConfigurationError` for what is no list of Kubernetes objects.
    static func documents(
        for settings: Configuration.Kubernetes, in bytes: [UInt8] = bytes
    ) throws(ConfigurationError) -> [Document] {
        var placed: [Document] = []
        for document in try documents(in: bytes) {
            placed.append(try self.document(document, changing: changes(settings, in: document)))
            // The account stays in this namespace, but the Leases may need another one.
            guard document.isNamespace(usual.leaseNamespace) else { continue }
            let name = document.root["metadata"]?["name"]
            placed.append(try self.document(document, changing: [(name, settings.leaseNamespace)]))
        }
        var paths: Set<String> = []
        return placed.filter { paths.insert($0.path).inserted }
    }

    /// The scalars of an object that need another text.
    private static func changes(
        _ settings: Configuration.Kubernetes, in document: Document
    ) -> [(node: YAML.Node?, text: String)] {
        let root = document.root
        let metadata = root["metadata"]
        if document.isNamespace(usual.namespace) { return [(metadata?["name"], settings.namespace)] }
        // All other objects belong to the account, or to no namespace.
        guard ["Role", "RoleBinding"].contains(root["kind"]?.string) else { return [] }
        guard metadata?["namespace"]?.string == usual.namespace else {
            return [(metadata?["namespace"], settings.leaseNamespace)]
        }
        var changes = [(node: metadata?["namespace"], text: settings.namespace)]
        for name in (root["rules"]?.elements ?? []).flatMap({ $0["resourceNames"]?.elements ?? [] })
        where [usual.configMap, usual.gossipSecretName].contains(name.string) {
            let isSecret = name.string == usual.gossipSecretName
            changes.append((name, isSecret ? settings.gossipSecretName : settings.configMap))
        }
        // Two Roles of the same name would be one, with the rights of the second.
        if settings.namespace == settings.leaseNamespace {
            changes.append((metadata?["name"], "lbd-pools"))
            changes.append((root["roleRef"]?["name"], "lbd-pools"))
        }
        return changes
    }

    /// The object with another text in some scalars, which must stand without quotes in the manifest.
    private static func document(
        _ document: Document, changing changes: [(node: YAML.Node?, text: String)]
    ) throws(ConfigurationError) -> Document {
        let edits = changes.compactMap { change in
            change.node.flatMap { node in node.string.map { (at: node.location, old: $0, new: change.text) } }
        }.filter { $0.old != $0.new }
        guard !edits.isEmpty else { return document }
        var lines = document.bytes.split(separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false)
        // From last to first, so that the other locations stay valid.
        for edit in edits.sorted(by: { $0.at > $1.at }) {
            let line = lines[edit.at.line - 1]
            let start = line.startIndex + edit.at.column - 1
            let rest = line[(start + edit.old.utf8.count)...]
            lines[edit.at.line - 1] = line[..<start] + Array("\"\(edit.new)\"".utf8)[...] + rest
        }
        let changed = try documents(in: Array(lines.joined(separator: [UInt8(ascii: "\n")])))
        return changed.first ?? document
    }
}

extension Manifest.Document {
    /// Whether it is the Namespace of this name.
    fileprivate func isNamespace(_ name: String) -> Bool {
        root["kind"]?.string == "Namespace" && root["metadata"]?["name"]?.string == name
    }
}
