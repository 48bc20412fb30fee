import KubeWatch
import Model
import System
import YAMLParser

/// A file as people keep it in Git: pools, or one of the things that lie beside them.
struct KeptFile {
    static let templateEndings = [".j2", ".gotmpl", ".tmpl"]
    static let patch = "a patch: check its result with kubectl kustomize DIRECTORY | lbd check -"
    /// Top-level keys in the values of MetalLB's chart, or of a chart that depends on it.
    private static let chartKeys = ["controller", "speaker", "crds", "frrk8s", "loadBalancerClass", "metallb"]
    /// Pools have several of these, so that one typo does not hide them.
    private static let poolMarks = ["address-pools:", "protocol: layer2", "peer-address"]
    /// How much of a file that is too large to parse is searched for pools.
    private static let searchLimitBytes: Int = 64 << 20

    let path: String
    let text: [UInt8]
    private let name: Substring
    private let source: Placeholders
    private var documents: [YAML.Node] = []
    private let isBroken: Bool

    /// Why a file cannot be checked, and whether it seems to have pools.
    struct Unreadable: Error {
        var path: String
        var error: ConfigurationError
        var mayHavePools: Bool
        /// Why it is skipped, if it is.
        var reason: String

        /// Without the text, only the name tells.
        init(_ error: ConfigurationError, path: String, text: [UInt8] = []) {
            (self.path, self.error) = (path, error)
            reason = text.isEmpty ? error.diagnostics[0].message : "too large or complex, and no sign of pools"
            // A vendored CRD has the kind too, but indented.
            let marks: [String] = KeptFile.poolMarks + ["\nkind: IPAddressPool"]
            mayHavePools =
                text.isEmpty
                ? path.split(separator: "/").last?.contains("pool") == true
                : marks.contains { ([UInt8(ascii: "\n")] + text).firstRange(of: $0.utf8) != nil }
        }
    }

    /// Only a file that `isNamed` by the user may be a pipe: one in a folder may have no writer.
    init(_ path: String, isNamed: Bool) throws(Unreadable) {
        do {
            text = YAML.legible(try TextFile.read(path, limit: Self.searchLimitBytes, acceptsPipes: isNamed))
        } catch {
            throw Unreadable(ConfigurationError(file: path, message: "\(error)"), path: path)
        }
        if let (message, location) = YAML.excess(in: text) {
            throw Unreadable(ConfigurationError(file: path, message: message, at: location), path: path, text: text)
        }
        self.path = path
        name = path.split(separator: "/").last ?? ""
        source = Placeholders(in: text)
        var (all, diagnostics) = (YAML.Documents(text), Diagnostics(file: path))
        while let next = all.next(&diagnostics) { documents += next["items"]?.elements ?? [next] }
        isBroken = diagnostics.count > 0
    }

    /// Kind and name of MetalLB's custom resources in it.
    var resources: [[String?]] {
        documents.filter { $0.isMetalLBs || $0.hasMetalLBsKind }.map { [$0.objectKind, $0.objectName] }
    }

    var isTemplate: Bool { isBroken && source.contains() || Self.templateEndings.contains { name.hasSuffix($0) } }

    /// Whether anything in it, outside comments, is meant for lbd.
    var hasConfiguration: Bool { !resources.isEmpty || source.contains(PoolsReader.rootKeys) }

    var mentionsPools: Bool { source.contains(Self.poolMarks + ["IPAddressPool"]) }

    /// Its LoadBalancer Services that lbd serves by default, with the fields that request addresses.
    var services: [PlacedService] {
        documents.filter { $0.objectKind == "Service" }.compactMap { object in
            guard let spec = object["spec"], spec["type"]?.string == "LoadBalancer",
                Settings.servesClass(spec["loadBalancerClass"]?.string, configured: nil)
            else { return nil }
            let given: YAML.Node? = object["metadata"]?["annotations"]
            let annotations: [(String, String)] = (given?.keys ?? []).map { ($0, given?[$0]?.string ?? "") }
            let families: [String] = spec["ipFamilies"]?.elements.compactMap(\.string) ?? []
            let key = ObjectKey(namespace: "", name: object.objectName ?? "")
            let service = Service(
                metadata: ObjectMeta(key: key), annotations: Dictionary(annotations) { $1 },
                loadBalancerIP: spec["loadBalancerIP"]?.string,
                // The cluster chooses the families that the file leaves open.
                ipFamilies: families.isEmpty ? ["IPv4", "IPv6"] : families)
            return PlacedService(service: service, file: path, location: object.location)
        }
    }

    /// The resolved paths of the patches that it lists as a kustomization.
    var patches: [String] {
        ["patches", "patchesStrategicMerge"].flatMap { documents.first?[$0]?.elements ?? [] }
            .compactMap { ($0["path"] ?? $0).string }.map { File.resolved(path.dropLast(name.count) + $0) }
    }

    /// What it is instead of pools; nil if it may be meant as pools, like any unknown text that `isNamed` by the user.
    func otherContent(isNamed: Bool) -> String? {
        guard !isTemplate else { return "a template: render it first, for example with Helm or Ansible" }
        guard resources.isEmpty else { return nil }
        let isMeant = isNamed || name.contains("pool") || source.contains(Self.poolMarks + ["metallb.io/v"])
        guard !isBroken else { return isMeant || mentionsPools ? nil : "not valid YAML, and no sign of pools" }
        guard let root = documents.first(where: { !$0.isNull }) else {
            // The shipped lbd.yaml has only comments.
            return isNamed && SettingsLayout.isSettings(text, file: path) ? nil : "only comments or blank lines"
        }
        if name.hasPrefix("kustomization.") {
            return "a kustomization: check its result with kubectl kustomize DIRECTORY | lbd check -"
        }
        if name == "Chart.yaml" { return "a Helm chart: check its result with helm template DIRECTORY | lbd check -" }
        if root.elements.first?["op"] != nil { return Self.patch }
        if source.contains(["address-pools:"]) || documents.contains(where: { $0.inline?.size ?? 0 > 1 }) { return nil }
        if root["apiVersion"] != nil, root["kind"] != nil {
            let hasConfig = documents.contains { $0.objectKind == "ConfigMap" && $0.objectName == "config" }
            guard !hasConfig, !source.contains(Self.poolMarks) else { return nil }
            return "Kubernetes objects of kind \(quotedList(Set(documents.map(\.objectKind)).sorted()))" + classAdvice
        }
        if name.contains("values") || root.keys.contains(where: Self.chartKeys.contains) {
            return "Helm values without pools" + classAdvice
        }
        if !isNamed, SettingsLayout.isSettings(text, file: path) { return "settings: use lbd check --config \(path)" }
        let keys = PoolsReader.rootKeys + ["pools", "addresses"]
        return isMeant || root.keys.contains { Spelling.nearest(to: $0, among: keys) != nil } ? nil : "no sign of pools"
    }

    private var classAdvice: String {
        let values = documents.map { $0["spec"]?["values"] ?? $0["metallb"] ?? $0 }
        guard let name = values.compactMap({ $0["loadBalancerClass"] }).first(where: { !$0.isBlank })?.string else {
            return ""
        }
        return "; to keep MetalLB's class, set kubernetes.loadBalancerClass to \(quoted(name)) in lbd.yaml"
    }
}
