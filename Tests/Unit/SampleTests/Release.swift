import Foundation
import TestFiles
import Testing
import Wire

@testable import KubeWatch

/// The samples of one release in `Tests/Samples`: what it stored, and for the latest also what it sent and printed.
/// `Tests/lab/samples.py` describes the cluster that they come from.
struct Release: CustomTestStringConvertible {
    private static let samples = repository.appendingPathComponent("Tests/Samples")

    /// Every release that has samples, the oldest first.
    static let all = ((try? FileManager.default.contentsOfDirectory(atPath: samples.path)) ?? []).map(Release.init)
        .sorted { !$0.isAtLeast($1.name) }

    /// The release whose daemons, and whose users' scripts, must work with the present program.
    static let latest = all.last ?? Release(name: "none")

    static func since(_ name: String) -> [Release] { all.filter { $0.isAtLeast(name) } }

    /// The last byte of each node's addresses.
    static let nodes: [String: UInt8] = ["gooseberry": 11, "blackberry": 12, "raspberry": 13]

    /// Such as "0.2".
    let name: String

    var testDescription: String { name }
    var directory: URL { Self.samples.appendingPathComponent(name) }

    func isAtLeast(_ other: String) -> Bool { name.compare(other, options: .numeric) != .orderedAscending }

    /// The Services that gooseberry announces by ARP or NDP, with their addresses.
    var layer2Services: [String: String] {
        var services = ["web": "192.168.2.130", "web6": "fd00:2::1000"]
        if isAtLeast("0.2") { services["leased"] = "192.168.2.60" }
        if isAtLeast("0.3") { services["shared"] = "192.168.2.140" }
        return services
    }

    /// All Services that have an address.
    var services: [String: String] { layer2Services.merging(["routed": "10.9.0.1"]) { $1 } }

    /// The addresses that gooseberry owns, including the one in its `hostAddresses`.
    var owned: Set<String> { Set(layer2Services.values).union(isAtLeast("0.2") ? ["192.168.2.10"] : []) }

    func bytes(_ file: String) throws -> [UInt8] { Array(try Data(contentsOf: directory.appendingPathComponent(file))) }

    func text(_ file: String) throws -> String { String(decoding: try bytes(file), as: UTF8.self) }

    /// The Kubernetes objects in a file, as the daemon reads them.
    func objects(_ schema: Schema, in file: String) throws -> [Object] {
        try schema.decode([Item].self, from: bytes(file)).map { item in
            guard case .object(let object) = item else { throw CocoaError(.coderReadCorrupt) }
            return object
        }
    }

    /// The Leases in a directory of the samples, by name.
    func leases(in directory: String = "cluster") throws -> [String: Lease] {
        var leases: [String: Lease] = [:]
        for case .lease(let lease) in try objects(.lease, in: "\(directory)/leases.json") {
            leases[lease.metadata.key.name] = lease
        }
        return leases
    }

    /// The gossip's secret, from the Secret that the leader created.
    func secret() throws -> [UInt8] {
        var keys: [String: [UInt8]] = [:]
        for case .secret(let secret) in try objects(.secret, in: "cluster/secrets.json") {
            keys["\(secret.metadata.key)"] = secret.secretKey
        }
        return try #require(keys["metallb-system/memberlist"])
    }
}

/// The values of a JSON text by their paths, such as `.pools[0].name`. An empty array or object is a value too.
func leaves(ofJSON bytes: some Sequence<UInt8>) throws -> [String: String] {
    var found: [String: String] = [:]
    func visit(_ value: Any, at path: String) {
        if let object = value as? [String: Any], !object.isEmpty {
            for (key, member) in object { visit(member, at: "\(path).\(key)") }
        } else if let array = value as? [Any], !array.isEmpty {
            for (index, element) in array.enumerated() { visit(element, at: "\(path)[\(index)]") }
        } else {
            found[path] = "\(value)"
        }
    }
    visit(try JSONSerialization.jsonObject(with: Data(bytes)), at: "")
    return found
}

/// Each value with its path, but without the indices of arrays.
func unordered(_ leaves: [String: String]) -> Set<String> {
    Set(leaves.map { "\($0.key.replacing(#/\[\d+\]/#, with: "[]")) \($0.value)" })
}

/// Checks that `written` has every value of `sample` under the same key. It may have more.
func expectJSON(
    _ written: some Sequence<UInt8>, contains sample: [UInt8], sourceLocation: SourceLocation = #_sourceLocation
) throws {
    let present = try leaves(ofJSON: written)
    let lost = try leaves(ofJSON: sample).filter { present[$0.key] != $0.value }
    #expect(lost == [:], sourceLocation: sourceLocation)
}
