import Foundation
import Model
import TestTier
import Testing

@testable import Config

/// What `lbd check` says about folders as people keep them in Git.
@Suite struct KeptFolderTests {
    private static func pool(_ addresses: String = "10.4.0.0/28") -> String {
        "apiVersion: metallb.io/v1beta1\nkind: IPAddressPool\nmetadata: {name: a}\nspec:\n  addresses: [\(addresses)]\n"
    }

    private static let advertisement = "apiVersion: metallb.io/v1beta1\nkind: L2Advertisement\nmetadata: {name: a}\n"
    private static let whole = pool() + "---\n" + advertisement
    private static let fine = "ok: 1 pool, 16 addresses"
    private static let configMap = "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: x}\ndata:\n"

    /// The lines about the folder with these files, or about the file `only`.
    private func check(_ files: [String: String], only: String = "") throws -> [String] {
        let manager = FileManager.default
        let folder = manager.temporaryDirectory.appendingPathComponent("lbd-\(UUID().uuidString)")
        defer { try? manager.removeItem(at: folder) }
        for (name, text) in files {
            let file = folder.appendingPathComponent(name)
            try manager.createDirectory(at: file.deletingLastPathComponent(), withIntermediateDirectories: true)
            try Data(text.utf8).write(to: file)
        }
        try manager.createSymbolicLink(atPath: folder.path + "/loop", withDestinationPath: ".")
        let search = PoolsSearch([folder.path + "/" + only])
        var lines = search.skipped.map { "\($0.path): \($0.reason)" } + search.errors.map(\.description)
        for text in search.texts {
            do {
                let pools = try text.pools { lines.append("\($0)") }
                lines.append("ok: \(pools.summary)")
            } catch {
                lines += "\(error)".components(separatedBy: "\n")
            }
        }
        return lines.map { $0.replacingOccurrences(of: folder.path + "/", with: "") }
    }

    @Test(arguments: [
        ("helm.yaml", "controller: {replicas: 1}\nconfigInline: null\n", "Helm values without pools"),
        ("values-pi.yaml", "addressPools: [10.0.0.0/24]\n", "Helm values without pools"),
        ("kustomization.yaml", "resources: [address-pools.yaml]\n", "a kustomization"),
        ("Chart.yaml", "apiVersion: v2\nname: lb\n", "a Helm chart"),
        ("release.yaml", "apiVersion: helm.toolkit.fluxcd.io/v2\nkind: HelmRelease\n", "Kubernetes objects"),
        ("other.yaml", configMap + "  config: 'debug: true'\n", "Kubernetes objects"),
        ("pool-patch.yaml", "- {op: remove, path: /spec/autoAssign}\n", "a patch"),
        ("templates/pool.yaml", "{{- if .Values.more }}\n" + pool() + "{{- end }}\n", "a template"),
        ("pool.yaml.j2", pool("'{{ range }}'"), "a template"),
        ("lbd.yaml", "node: pi\n", "settings"),
        ("renovate.json", "{\"extends\": []}", "no sign of pools"),
        ("old-pool.yaml", "# kind: IPAddressPool\n---\n", "only comments"),
    ])
    func whatLiesBesideThePoolsIsNamed(name: String, text: String, content: String) throws {
        let lines = try check(["pool.yaml": Self.whole, name: text, ".git/pool.yaml": "["])
        #expect(lines.count == 2 && lines[0].hasPrefix("\(name): \(content)") && lines[1] == Self.fine)
    }

    @Test(arguments: [
        "adress-pools: []\n", "ranges:\n- protocol: layer2\n", "address-pools: [\n", "speaker: {}\naddress-pools: []\n",
        "metallb: {configInline: {adress-pools: []}}\n", configMap + "  confg: 'address-pools: []'\n",
        pool().replacingOccurrences(of: "IPAddressPool", with: "IPAdressPool"), pool("'"),
    ])
    func aTypoIsAnError(text: String) throws {
        for name in ["x.yaml", "deep/er/x.yaml"] {
            let lines = try check(["a.yaml": Self.whole, name: text])
            #expect(lines.contains { $0.hasPrefix(name) && $0.contains(" error: ") })
        }
    }

    @Test(.slow) func aLargeFileIsAnErrorOnlyIfItHasPools() throws {
        let padding = String(repeating: "# \(String(repeating: "x", count: 1_000))\n", count: 1_100)
        let definition = "kind: CustomResourceDefinition\nspec:\n  names:\n    kind: IPAddressPool\n"
        let lines = try check(["a.yaml": Self.whole, "b.yaml": padding + definition, "c.yaml": padding + Self.pool()])
        #expect(lines.count == 3 && lines[0].hasPrefix("b.yaml: too large") && lines[2] == Self.fine)
        #expect(lines[1].hasPrefix("c.yaml:") && lines[1].contains(" error: the text has "))
    }

    @Test func subfoldersBelongTogetherUnlessTheyRepeatAnObject() throws {
        #expect(try check(["a/1.yaml": Self.pool(), "b/2.yaml": Self.advertisement]) == [Self.fine])
        #expect(try check(["home/1.yaml": Self.whole, "lab/1.yaml": Self.whole]) == [Self.fine, Self.fine])
    }

    @Test(arguments: ["patches: [{path: ./b.yaml}]", "patchesStrategicMerge: [b.yaml]"])
    func aPatchIsNoSecondPool(list: String) throws {
        let lines = try check(["a.yaml": Self.whole, "b.yaml": Self.pool(""), "kustomization.yaml": list])
        #expect(lines.first?.hasPrefix("b.yaml: a patch") == true && lines.last == Self.fine)
    }

    @Test func aFolderWhosePoolsWereNotCheckedFails() throws {
        for addresses in ["{{ range }}", "'{{ range }}'"] {
            let lines = try check(["a.yaml": Self.advertisement, "b.yaml": Self.pool(addresses)])
            #expect(lines.last?.hasPrefix("b.yaml:5:1: error: this is a template") == true)
        }
    }

    @Test(arguments: [
        ("loadBalancerClass: lan\n", "Helm values without pools; to keep MetalLB's class"),
        (configMap + "  exclude.yaml: '[]'\n", "there are no pools"),
        ("# {{ managed }}\n" + pool("10.4.0.0/40"), "is not a CIDR"),
        (pool("10.4.0.0/40") + "status: {note: '{{ a }} ${B}'}\n", "is not a CIDR"),
        (pool("'${FROM}-${TO}'"), "substitute the variables first"),
        (pool("${RANGE}"), "substitute the variables first"),
        (pool("$RANGE"), "substitute the variables first"),
        ("colour: red\n", "unknown key"),
    ])
    func aSingleFileGetsItsCause(text: String, cause: String) throws {
        let lines = try check(["x.yaml": text], only: "x.yaml")
        #expect(lines.count == 1 && lines[0].contains(" error: ") && lines[0].contains(cause))
    }

    /// No error, since a daemon of 0.4 starts with such a pools file.
    @Test func aMisspeltAPIGroupIsAWarning() throws {
        let text = Self.pool().replacingOccurrences(of: "metallb.io", with: "metalb.io")
        let lines = try check(["a.yaml": Self.whole, "x.yaml": text])
        #expect(lines.first?.contains("not in MetalLB's API group") == true && lines.last == Self.fine)
    }
}
