import Foundation
import Testing

/// No name that leaves the process is taken from the code, where a rename would change it unnoticed.
@Suite struct ExternalNameTests {
    /// The keys of each type that is only decoded, in a format of Kubernetes or Varlink. Such a type needs no
    /// `CodingKeys`, because a rename of a property fails here.
    private static let foreignKeys: Set = [
        "addresses", "addresses nodeName conditions topology hostname targetRef", "addresses notReadyAddresses",
        "apiVersion kind name uid controller", "conditions addresses", "config", "defaultBackend rules tls",
        "holderIdentity leaseDurationSeconds acquireTime renewTime leaseTransitions", "host http", "hostPort", "hosts",
        "image imagePullPolicy ports resources", "image state", "images", "ingress",
        "ingressClassName entryPoints parentRefs routes tls", "ip ipMode hostname", "ip nodeName", "items",
        "key operator value effect tolerationSeconds", "key value effect timeAdded", "kind metadata",
        "kind namespace name port weight", "kind namespace name sectionName port weight", "limits claims", "listeners",
        "loadBalancer", "match syntax services", "matches backendRefs",
        "maxSkew minDomains topologyKey whenUnsatisfiable labelSelector matchLabelKeys nodeAffinityPolicy "
            + "nodeTaintsPolicy",
        "metadata spec", "metadata spec status", "metadata status", "method parameters oneway more upgrade", "name",
        "name hostname port protocol", "name number", "name port", "names", "namespace name",
        "namespace name uid resourceVersion labels annotations ownerReferences deletionTimestamp",
        "node interfaces peers", "nodeName",
        "nodeName nodeSelector affinity topologySpreadConstraints tolerations hostNetwork containers "
            + "initContainers volumes",
        "parentRef conditions", "parentRefs hostnames rules", "parents", "path", "path backend", "paths", "phase",
        "phase containerStatuses initContainerStatuses", "podCIDRs taints unschedulable",
        "protocol port nodePort name appProtocol",
        "ready serving", "reason", "renewTime leaseDurationSeconds", "resourceVersion", "retryAfterSeconds",
        "secretkey password", "service", "spec", "spec status", "strategy template", "type address",
        "type loadBalancerIP loadBalancerClass externalTrafficPolicy externalIPs ipFamilies ipFamilyPolicy "
            + "clusterIP clusterIPs internalTrafficPolicy sessionAffinity loadBalancerSourceRanges ports selector",
        "type rollingUpdate", "type status", "type status reason", "value", "version", "waiting",
    ]

    /// The stored properties that are not encoded, on purpose.
    private static let unencoded: Set = [
        "urlByAddress", "mark", "unansweredServices", "hungPods", "awaitsOwnPods", "alarm",
    ]

    private static let declarations = SourceFile.all().flatMap(Declaration.all)

    @Test func rawValuesAndKeysAreSpelledOut() {
        #expect(Self.declarations.compactMap(Self.violation) == [])
    }

    @Test func eachListOfForeignKeysIsUsed() {
        let used = Self.declarations.filter(\.isOnlyDecoded).map { $0.properties.joined(separator: " ") }
        #expect(Self.foreignKeys.subtracting(used) == [])
    }

    @Test(arguments: [
        "enum View: String { case current }",
        "enum View: String, Sendable {\n    case current = \"current\", stale\n}",
        "enum View: String {\n    case current = \"current\",\n        stale\n}",
        "private enum Keys: CodingKey { case spec }",
        "enum State: Codable { case up }",
        "extension File: Codable {}",
        "struct File: Hashable,\n    Encodable\n{\n    var name: String\n}",
        "struct Spec: Decodable { var renamed: Int }",
        "struct File: Codable {\n    var name: String\n    var forgotten: Int?\n"
            + "    enum CodingKeys: String, CodingKey { case name = \"name\" }\n}",
    ])
    func theRuleRefuses(code: String) {
        let file = SourceFile(path: "Sources/Example.swift", code: code.components(separatedBy: "\n"))
        #expect(Declaration.all(in: file).compactMap(Self.violation).count == 1)
    }

    private static func violation(in type: Declaration) -> String? {
        if type.kind == "enum", ["String", "CodingKey"].contains(type.inherited.first) {
            let implicit = type.cases.filter { !$0.contains("=") }
            return implicit.isEmpty ? nil : "\(type.place): give \(implicit) a literal raw value"
        }
        guard type.isOnlyDecoded || type.isEncoded, !type.needsNoKeys else { return nil }
        guard let keys = type.codingKeys else {
            let isListed = type.properties.isEmpty || foreignKeys.contains(type.properties.joined(separator: " "))
            if type.kind == "struct", type.isOnlyDecoded, isListed { return nil }
            return "\(type.place): spell out its CodingKeys"
        }
        // With CodingKeys, the compiler silently skips a property that is optional or has a default.
        let skipped = Set(type.properties).subtracting(keys).subtracting(unencoded)
        return skipped.isEmpty ? nil : "\(type.place): \(skipped.sorted()) are not among its CodingKeys"
    }
}

/// A type or extension that inherits something, as far as the layout of formatted code tells.
private struct Declaration {
    let place: String
    let kind: String
    let inherited: [String]
    /// The lines between its braces, without the indentation of its members.
    let body: [String]

    static func all(in file: SourceFile) -> [Declaration] {
        file.code.indices.compactMap { first in
            let line = file.code[first]
            guard let colon = line.utf8.firstIndex(of: UInt8(ascii: ":")) else { return nil }
            let words = line[..<colon].split(separator: " ")
            guard let kind = words.dropLast().last, ["enum", "struct", "class", "extension"].contains(kind),
                let brace = file.code[first...].firstIndex(where: { $0.contains("{") })
            else { return nil }
            let head = file.code[first...brace].joined().split(separator: "{", maxSplits: 1)
            let inherited = head[0].drop { $0 != ":" }.split { [":", ",", " ", "&"].contains($0) }
            let indentation = line.prefix { $0 == " " }
            let body =
                head.count > 1
                ? [head[1].dropLast().trimmingCharacters(in: .whitespaces)]
                : file.code[(brace + 1)...].prefix { $0 != indentation + "}" }
                    .map { String($0.dropFirst(indentation.count + 4)) }
            return Declaration(
                place: "\(file.path):\(first + 1)", kind: String(kind), inherited: inherited.map(String.init),
                body: body)
        }
    }

    var isEncoded: Bool { inherited.contains("Codable") || inherited.contains("Encodable") }
    var isOnlyDecoded: Bool { inherited.contains("Decodable") && !isEncoded }

    /// Whether it is coded as its raw value, or by code of its own.
    var needsNoKeys: Bool {
        func has(_ method: String) -> Bool { body.contains { !$0.hasPrefix(" ") && $0.contains(method) } }
        if kind == "enum", inherited.first?.wholeMatch(of: #/U?Int\d*/#) != nil { return true }
        return (has("init(from") || !isOnlyDecoded && !inherited.contains("Codable"))
            && (has("func encode(to") || !isEncoded)
    }

    /// Each with its raw value, if that is written.
    var cases: [String] {
        body.joined(separator: "\n").replacing(",\n", with: ",").split(separator: "\n").filter { $0.hasPrefix("case ") }
            .flatMap { $0.dropFirst(5).replacing(#/"[^"]*"/#, with: "").split(separator: ",") }
            .map { $0.trimmingCharacters(in: .whitespaces) }
    }

    /// The names of the stored properties.
    var properties: [String] {
        let stored = #/(?:(?!static )[a-z()]+ )*(?:var|let) `?(\w+)[^{]*/#
        return body.compactMap { $0.wholeMatch(of: stored).map { String($0.1) } }
    }

    /// The names of the cases of its `CodingKeys`, if it has those.
    var codingKeys: [String]? {
        guard let first = body.firstIndex(where: { !$0.hasPrefix(" ") && $0.contains("enum CodingKeys") }) else {
            return nil
        }
        let keys = Self.all(in: SourceFile(path: place, code: Array(body[first...]))).first
        return keys?.cases.map { $0.filter { $0.isLetter || $0.isNumber } }
    }
}
