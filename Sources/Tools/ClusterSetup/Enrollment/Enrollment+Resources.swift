import Config
import KubeWatch
import YAMLParser

/// Keeps MetalLB's custom resources over its removal: `helm uninstall` deletes their definitions, and all resources
/// with them.
extension Enrollment {
    /// The resources in the namespace of `settings`.
    func resources(_ settings: Configuration.Kubernetes) throws(EnrollmentError) -> [CustomResource] {
        var found: [CustomResource] = []
        for kind in Kind.custom {
            guard let path = CustomResource.path(of: kind, in: settings.namespace) else { continue }
            guard let list = try read("\(kind.rawValue)s", at: path) else { continue }
            found += CustomResource.list(of: kind, in: list) ?? []
        }
        return found
    }

    private static let name = "metallb-resources"
    private static let key = "resources.yaml"

    private func path(_ settings: Configuration.Kubernetes) -> String {
        "/api/v1/namespaces/\(settings.leaseNamespace)/configmaps/\(Self.name)"
    }

    /// Saves the resources in a ConfigMap beside lbd's Leases. Without any, what was saved before stays.
    package func saveResources(_ settings: Configuration.Kubernetes) throws(EnrollmentError) {
        let resources = try resources(settings)
        guard !resources.isEmpty else { return printLine("there are no MetalLB custom resources to save") }
        let text = """
            apiVersion: v1
            kind: ConfigMap
            metadata:
              namespace: \(settings.leaseNamespace.quotedForYAML)
              name: \(Self.name)
            data:
              \(Self.key): \(resources.text.quotedForYAML)

            """
        try apply(text)
        printResult(
            "saved \(resources.count) of MetalLB's custom resources: if they get deleted, `lbd enroll` restores them"
        )
    }

    /// Brings back each saved resource that is missing, once MetalLB is gone: then the definitions are lbd's. What was
    /// saved is deleted when all are there.
    package func restoreResources(_ settings: Configuration.Kubernetes) throws(EnrollmentError) {
        guard let text = try savedText(settings) else { return }
        try restore(text, settings)
        _ = try send(.delete, path(settings), to: "delete the ConfigMap \(Self.name)", mayLack: true)
        record(.deleted, of: "ConfigMap \(settings.leaseNamespace)/\(Self.name)")
    }

    /// Creates each resource in `text` that is missing.
    func restore(_ text: String, _ settings: Configuration.Kubernetes) throws(EnrollmentError) {
        try awaitDefinitions(settings)
        // If the server refuses one, the others are still created.
        var refusal: EnrollmentError?
        // A pool comes last: without its advertisement no node would announce its addresses.
        let documents = try Self.documents(in: text)
        let isPool = { (document: Manifest.Document) in document.name.hasPrefix("IPAddressPool ") }
        for document in documents.filter({ !isPool($0) }) + documents.filter(isPool) {
            do throws(EnrollmentError) {
                if try read(document.name, at: document.path) == nil { try apply(document) }
            } catch {
                refusal = refusal ?? error
            }
        }
        if let refusal { throw refusal }
    }

    private func savedText(_ settings: Configuration.Kubernetes) throws(EnrollmentError) -> String? {
        guard let saved = try read("ConfigMap \(Self.name)", at: path(settings)) else { return nil }
        return JSONValue(parsing: saved)?["data"]?[Self.key]?.string
    }

    /// The namespace of the saved resources; nil if there are none.
    func savedNamespace(_ settings: Configuration.Kubernetes) throws(EnrollmentError) -> String? {
        guard let text = try savedText(settings) else { return nil }
        var diagnostics = Diagnostics(file: Self.name)
        return YAML.compose(Array(text.utf8), &diagnostics)?["metadata"]?["namespace"]?.string
    }

    /// Lets lbd read the Secrets with passwords of routers that BGPPeers name, and no others.
    package func permitPasswords(_ settings: Configuration.Kubernetes) throws(EnrollmentError) {
        var names: Set<String> = []
        for peer in try resources(settings) where peer.kind == .bgpPeer {
            var diagnostics = Diagnostics(file: "")
            let spec = YAML.compose(Array(peer.manifest.utf8), &diagnostics)?["spec"]
            if let name = spec?["passwordSecret"]?["name"]?.string { names.insert(name) }
        }
        guard !names.isEmpty else { return }
        let account = "{kind: ServiceAccount, namespace: lbd-system, name: lbd}"
        for document in try Self.role("lbd-passwords", in: settings.namespace, reading: names.sorted(), for: account) {
            try apply(document)
        }
    }

    /// A Role and its RoleBinding, which let `subject` (in YAML) read these `secrets`.
    static func role(
        _ name: String, in namespace: String, reading secrets: [String], for subject: String
    ) throws(EnrollmentError) -> [Manifest.Document] {
        let metadata = "metadata: {namespace: \(namespace.quotedForYAML), name: \(name)}"
        let list = secrets.map(\.quotedForYAML).joined(separator: ", ")
        return try documents(
            in: """
                apiVersion: rbac.authorization.k8s.io/v1
                kind: Role
                \(metadata)
                rules:
                  - {apiGroups: [""], resources: [secrets], resourceNames: [\(list)], verbs: [get]}
                ---
                apiVersion: rbac.authorization.k8s.io/v1
                kind: RoleBinding
                \(metadata)
                roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: \(name)}
                subjects:
                  - \(subject)

                """)
    }

    func apply(_ text: String) throws(EnrollmentError) {
        for document in try Self.documents(in: text) { try apply(document) }
    }

    static func documents(in text: String) throws(EnrollmentError) -> [Manifest.Document] {
        try documents(in: Array(text.utf8))
    }

    static func documents(in bytes: [UInt8]) throws(EnrollmentError) -> [Manifest.Document] {
        do { return try Manifest.documents(in: bytes) } catch { throw .file(error) }
    }
}
