import YAMLParser

/// What lbd needs in the cluster: `kubernetes/lbd.yaml`, which is built into the program.
package enum Manifest {
    /// One object of the manifest.
    struct Document: Hashable, Sendable {
        /// Kind and name, for people.
        var name: String
        /// The object's path in the API.
        var path: String
        /// The object's YAML, as it is in the manifest.
        var bytes: [UInt8]
        /// The same, parsed.
        var root: YAML.Node
    }

    /// The whole text.
    static var bytes: [UInt8] { PackageResources.lbd_yaml }
    /// The definitions of MetalLB's custom resources: `kubernetes/definitions.yaml`.
    static var definitions: [UInt8] { PackageResources.definitions_yaml }
    /// What `lbd enroll --reschedule` adds: `kubernetes/reschedule.yaml`.
    static var rescheduling: [UInt8] { PackageResources.reschedule_yaml }

    /// The key of the validation rules in a definition's schema.
    static let rulesKey = "x-kubernetes-validations"

    /// A definition without each `rulesKey` and the lines that are indented below it.
    static func withoutRules(_ definition: [UInt8]) -> [UInt8] {
        var keyIndent = Int.max
        let lines = definition.split(separator: UInt8(ascii: "\n")).filter { line in
            let indent = line.prefix { $0 == UInt8(ascii: " ") }.count
            if indent <= keyIndent { keyIndent = line.dropFirst(indent).starts(with: rulesKey.utf8) ? indent : .max }
            return keyIndent == .max
        }
        return lines.flatMap { $0 + [UInt8(ascii: "\n")] }
    }

    /// The objects, in their order.
    ///
    /// - Throws: `ConfigurationError` for what is no list of Kubernetes objects.
    static func documents(in bytes: [UInt8] = bytes) throws(ConfigurationError) -> [Document] {
        let file = "kubernetes/lbd.yaml"
        var documents: [Document] = []
        for part in split(bytes) {
            var diagnostics = Diagnostics(file: file)
            let root = YAML.compose(part, &diagnostics)
            try diagnostics.check()
            guard let root, !root.isNull else { continue }
            guard let document = Document(root, part) else {
                throw ConfigurationError(file: file, message: "a document has no apiVersion, kind or metadata.name")
            }
            documents.append(document)
        }
        return documents
    }

    /// The texts between the lines `---`.
    private static func split(_ bytes: [UInt8]) -> [[UInt8]] {
        var parts: [[UInt8]] = [[]]
        for line in bytes.split(separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false) {
            if line.elementsEqual("---".utf8) {
                parts.append([])
            } else {
                parts[parts.count - 1] += line + [UInt8(ascii: "\n")]
            }
        }
        return parts
    }
}

extension Manifest.Document {
    fileprivate init?(_ root: YAML.Node, _ bytes: [UInt8]) {
        guard let version = root["apiVersion"]?.string, let kind = root["kind"]?.string,
            let metadata = root["metadata"], let name = metadata["name"]?.string
        else { return nil }
        let group = version.contains("/") ? "/apis/\(version)" : "/api/\(version)"
        let namespace = metadata["namespace"]?.string
        let singular = kind.lowercased()
        let plural = singular.hasSuffix("y") ? singular.dropLast() + "ies" : singular + "s"
        let resource = "\(plural)/\(name)"
        path = namespace.map { "\(group)/namespaces/\($0)/\(resource)" } ?? "\(group)/\(resource)"
        self.name = namespace.map { "\(kind) \($0)/\(name)" } ?? "\(kind) \(name)"
        self.bytes = bytes
        self.root = root
    }
}
