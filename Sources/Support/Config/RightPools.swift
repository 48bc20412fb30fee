import KubeWatch
import Model
import YAMLParser

/// The last valid version of each part of the pools. If a part of a newer text has an error, that part keeps its
/// previous version, and the rest becomes active.
package struct RightPools: Sendable {
    /// The active part of a text, and the errors in the rest of it.
    package struct Reading {
        /// The pools that are active.
        package var pools: Pools
        /// The text that means these pools.
        package var text: String
        /// The errors in the parts that keep their previous version.
        package var problems: [PoolsProblem] = []
    }

    /// The pools of the ConfigMap or the file.
    private var pools = Pools()
    /// The manifests of custom resources.
    private var manifests: [String: String] = [:]

    /// No valid version of any part is known yet.
    package init() {}

    // MARK: A text

    /// Reads the text of a ConfigMap or a file, as `PoolsReader` does.
    ///
    /// - Throws: `ConfigurationError` if the errors are in no part, or leave no pool.
    package mutating func read(
        _ bytes: [UInt8], file: String, warn: (Diagnostic) -> Void
    ) throws(ConfigurationError) -> Reading {
        let (right, problems) = try PoolsReader.readRight(bytes, file: file, warn: warn)
        if let mirrored = Mirror.manifests(in: bytes) { manifests = Self.manifests(in: mirrored.text) }
        var reading = Reading(pools: right, text: String(decoding: bytes, as: UTF8.self))
        for problem in problems {
            let isKept = keep(problem.part, in: &reading.pools)
            let name = problem.part.name.map { " " + quoted($0) } ?? ""
            reading.problems.append(
                PoolsProblem(
                    "\(problem.diagnostic): \(Self.fate(of: "the \(problem.part.kind)\(name)", isKept: isKept))"))
        }
        if !problems.isEmpty {
            reading.pools = reading.pools.markingKeptPools
            reading.text = reading.pools.configuration
        }
        pools = reading.pools
        return reading
    }

    /// Puts back what `part` said before. Returns whether it could.
    private func keep(_ part: PoolsReader.Part, in new: inout Pools) -> Bool {
        let isPool = ["pool", "IPAddressPool"].contains(part.kind)
        if isPool, let index = pools.pools.firstIndex(where: { $0.name == part.name }) {
            return new.insert(pools.pools[index], at: index)
        }
        if let old = pools.peers.first(where: { "\($0.address)" == part.name }), part.kind == "peer" {
            new.peers.append(old)
            return true
        }
        return false
    }

    private static func fate(of part: String, isKept: Bool) -> String {
        isKept ? "\(part) keeps its previous settings" : "\(part) is ignored"
    }

    // MARK: Custom resources

    /// Reads custom resources. Each is left as it was, or out, if it has an error; `file` stands for all of them in
    /// messages.
    ///
    /// - Throws: `ConfigurationError` if that leaves no IPAddressPool.
    package mutating func read(
        _ resources: [CustomResource], file: String, warn: (Diagnostic) -> Void
    ) throws(ConfigurationError) -> Reading {
        var taken = resources
        var wrong: [(resource: CustomResource, message: String)] = []
        for round in 1... {
            // Where two contradict each other, the later one has the error: not the one that was there before.
            let known = taken.filter { manifests[$0.title] == $0.manifest }
            let ordered = known + taken.filter { manifests[$0.title] != $0.manifest }
            do {
                _ = try PoolsReader.read(Array(ordered.text.utf8), file: file, isStored: true)
                break
            } catch {
                // Without a place there is only the count of further errors, which the next round finds.
                let placed = error.diagnostics.filter { $0.location != nil }
                guard !placed.isEmpty, round < PoolsReader.maximumRounds else { throw error }
                for diagnostic in placed {
                    guard let line = diagnostic.location?.line, let resource = ordered.resource(atLine: line) else {
                        throw error
                    }
                    guard let index = taken.firstIndex(of: resource) else { continue }
                    if !wrong.contains(where: { $0.resource.title == resource.title }) {
                        wrong.append((resource, diagnostic.message))
                    }
                    if let old = manifests[resource.title], old != resource.manifest {
                        taken[index].manifest = old
                    } else {
                        taken.remove(at: index)
                    }
                }
                guard taken.contains(where: { $0.kind == .ipAddressPool }) else { throw error }
            }
        }
        let new = try PoolsReader.read(Array(taken.text.utf8), file: file, isStored: true) { warning in
            var warning = warning
            if let line = warning.location?.line, let resource = taken.resource(atLine: line) {
                (warning.file, warning.location) = (resource.title, nil)
            }
            warn(warning)
        }
        manifests = Dictionary(taken.map { ($0.title, $0.manifest) }) { first, _ in first }
        let problems = wrong.map { resource, message in
            let fate = Self.fate(of: "it", isKept: taken.contains { $0.title == resource.title })
            return PoolsProblem("\(resource.title): error: \(message): \(fate)", in: ResourceReference(resource))
        }
        return Reading(pools: new, text: taken.text, problems: problems)
    }

    /// The manifests in the text of a mirror, each by the title of its resource.
    private static func manifests(in text: String) -> [String: String] {
        var found: [String: String] = [:]
        for manifest in text.split(separator: "---\n") {
            var diagnostics = Diagnostics(file: "")
            var documents = YAML.Documents(Array(manifest.utf8))
            guard let object = documents.next(&diagnostics), let name = object.objectName else { continue }
            let namespace = object["metadata"]?["namespace"]?.string ?? ""
            found["\(object.objectKind) \(namespace)/\(name)"] = String(manifest)
        }
        return found
    }
}

extension CustomResource {
    /// As messages name it: `IPAddressPool metallb-system/home`.
    fileprivate var title: String { "\(kind.rawValue) \(metadata.key)" }
}

extension ResourceReference {
    /// Refers to `resource`.
    package init(_ resource: CustomResource) {
        self.init(kind: resource.kind, metadata: resource.metadata)
    }
}
