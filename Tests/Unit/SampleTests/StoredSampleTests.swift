import ARP
import BGP
import Foundation
import TestFiles
import Testing
import Wire

@testable import Allocation
@testable import Balancer
@testable import ClusterSetup
@testable import Config
@testable import KubeWatch
@testable import Membership
@testable import Reporting
@testable import Shell

/// The present program reads all that each release stored on a node and in the cluster, and writes it the same way.
@Suite struct StoredSampleTests {
    /// The newest entry of the changelog may not be released yet. Once it is, `scripts/released-build` builds it.
    @Test func everyReleaseHasSamples() throws {
        func read(_ path: String) throws -> String {
            try String(contentsOf: repository.appendingPathComponent(path), encoding: .utf8)
        }
        let logged = try read("debian/changelog").matches(of: #/\blbd \((\d+\.\d+)\.\d+\)/#).dropFirst().map(\.1)
        let built = try #require(read("scripts/released-build").firstMatch(of: #/release=(\d+\.\d+)/#)).1
        #expect(Set(logged + [built]) == Set(Release.all.map { $0.name[...] }), "run Tests/lab/record_samples.py")
        #expect(built == Release.latest.name)
    }

    /// A release that stores another file needs another test here.
    @Test(arguments: Release.all) func everyStoredFileIsTested(_ release: Release) throws {
        var tested: Set = ["state/gossip.json", "state/instance", "state/saved.json", "run/inheritance.json"]
        if release.isAtLeast("0.2") { tested.formUnion(["state/history", "state/history/0.json"]) }
        if release.isAtLeast("0.3") { tested.insert("state/clients") }
        if release.isAtLeast("0.4") { tested.insert("run/bypass.json") }
        if release.isAtLeast("0.6") { tested.insert("state/history/incidents.json") }
        let paths = try FileManager.default.subpathsOfDirectory(atPath: release.directory.path)
        #expect(Set(paths.filter { $0.hasPrefix("state/") || $0.hasPrefix("run/") }) == tested)
    }

    // MARK: On the node

    /// Opens a copy of the release's state or runtime directory, since opening changes it.
    private func withCopy(of name: String, in release: Release, _ body: (String) throws -> Void) throws {
        let copy = FileManager.default.temporaryDirectory.appendingPathComponent("lbd-sample-\(UUID())")
        defer { try? FileManager.default.removeItem(at: copy) }
        // File by file: with Swift 6.0.3, copyItem fails on these directories for an ordinary user.
        let original = release.directory.appendingPathComponent(name)
        for path in try FileManager.default.subpathsOfDirectory(atPath: original.path) {
            let (source, target) = (original.appendingPathComponent(path), copy.appendingPathComponent(path))
            let type = try FileManager.default.attributesOfItem(atPath: source.path)[.type] as? FileAttributeType
            if type == .typeDirectory { continue }
            let parent = target.deletingLastPathComponent()
            try FileManager.default.createDirectory(at: parent, withIntermediateDirectories: true)
            try Data(contentsOf: source).write(to: target)
        }
        try body(copy.path)
    }

    private func services(of release: Release) throws -> [String: Service] {
        var services: [String: Service] = [:]
        for case .service(let service) in try release.objects(.service, in: "cluster/services.json") {
            services[service.metadata.key.name] = service
        }
        return services
    }

    @Test(arguments: Release.all) func theStateDirectoryOpens(_ release: Release) throws {
        let services = try services(of: release)
        try withCopy(of: "state", in: release) { path in
            let state = try StateFolder(path)
            #expect(state.problem == nil)
            #expect(try state.installationID + "\n" == release.text("state/instance"))

            var (expected, names) = (Saved(), [String: [String]]())
            for (name, text) in release.services {
                let (service, address) = (try #require(services[name]), try #require(IPAddress(text)))
                if release.isAtLeast("0.3") { names["\(name).local"] = [text] }
                guard release.layer2Services[name] != nil else { continue }
                expected.announced[service.metadata.uid] = [text]
                expected.remembered[address] = [service.metadata.key]
            }
            if release.isAtLeast("0.4") {
                expected.leases.holders[try #require(IPAddress("192.168.2.60"))] = "default/leased"
                expected.leases.clusterID = try #require(services["kubernetes"]).metadata.uid
            }
            #expect(state.saved == expected && state.tables["names"] ?? [:] == names)
            try expectJSON(state.encodeSavedState(expected), contains: release.bytes("state/saved.json"))

            #expect(try state.gossip.secrets == [release.secret()])
            let peers = state.gossip.peers.mapValues(\.description)
            #expect(peers == ["blackberry": "192.168.2.12:7946", "raspberry": "192.168.2.13:7946"])
            try expectJSON(state.gossip.encoded, contains: release.bytes("state/gossip.json"))

            guard release.isAtLeast("0.3") else { return }
            let stored = try #require(state.clients)
            let now = Instant.zero.advanced(by: .seconds(3_600))
            let message = try ClientMessage(stored, at: now)
            guard case .clients(let clients) = message else { throw CocoaError(.coderReadCorrupt) }
            let shown = clients.map { "\($0.id.host) \($0.hardwareAddress) \($0.id.address) \($0.belief)" }
            #expect(shown.contains("192.168.2.50 02:00:c0:a8:02:32 192.168.2.130 02:00:c0:a8:02:0b"))
            #expect(message.bytes(at: now) == stored)
        }
    }

    @Test(arguments: Release.since("0.2")) func theHistoryOpens(_ release: Release) throws {
        let stored = try release.bytes("state/history/0.json")
        var history = History(files: [stored])
        #expect(history.entries.first?.kind == .notice)
        #expect(history.entries.contains { $0.kind == .warning && $0.text.contains("default/pending") })
        #expect(history.entries.contains { $0.kind == .move && $0.to == "gooseberry" && $0.reason == "new" })
        history.append(HistoryEntry(.notice, "upgraded", time: 1))
        let written = history.drainUnsaved()
        try expectJSON(written.first?.contents ?? [], contains: stored)
    }

    @Test(arguments: Release.all) func theHandoverOpens(_ release: Release) throws {
        try withCopy(of: "run", in: release) { path in
            let handover = try #require(RuntimeFolder(path).readAndDeleteHandover())
            #expect(Set(handover.claims.map(\.address.description)) == release.owned)
            #expect(Set(handover.epochs.keys.map(\.description)) == release.owned)
            #expect(handover.routed?.addresses.map(\.description) == ["10.9.0.1"])
            #expect(handover.routed?.labels["kubernetes.io/hostname"] == "gooseberry")
            #expect(handover.watches.keys.map(\.description) == (release.isAtLeast("0.2") ? ["192.168.2.1"] : []))
            #expect(handover.shares.values.map(\.carriers.count) == (release.isAtLeast("0.3") ? [3] : []))
            try expectJSON(RuntimeFolder.encodeHandover(handover), contains: release.bytes("run/inheritance.json"))
        }
    }

    @Test(arguments: Release.all) func theMirrorsOpen(_ release: Release) throws {
        let mirror = try PoolsReader.read(release.bytes("etc/pools.yaml"), file: "pools.yaml")
        let shown = mirror.pools.map { "\($0.name) \($0.announcementProtocol) \($0.ranges) \($0.isLeased)" }
        let expected = [
            "home layer2 [192.168.2.128-192.168.2.255, fd00:2::1000-fd00:2::10ff] false",
            "far bgp [10.9.0.0-10.9.0.255] false",
        ]
        #expect(shown == expected + (release.isAtLeast("0.2") ? ["router layer2 [] true"] : []))
        #expect(mirror.peers.map(\.address.description) == ["192.168.2.1"])
        #expect(mirror.peers.map { $0.bfd != nil } == [release.isAtLeast("0.2")])

        guard release.isAtLeast("0.2") else { return }
        let resources = try PoolsReader.read(release.bytes("etc/pools-from-resources.yaml"), file: "pools.yaml")
        // Since 0.4, the ConfigMap's DHCP pool counts beside the resources.
        let pools = ["home [192.168.2.128-192.168.2.200]"] + (release.isAtLeast("0.4") ? ["router []"] : [])
        #expect(resources.pools.map { "\($0.name) \($0.ranges)" } == pools)
        // Only the resources in the comments name the interface.
        #expect(resources.pools.flatMap(\.l2Advertisements).flatMap(\.interfaces) == ["eth0"])
    }

    /// As shipped, and with every setting uncommented.
    @Test(arguments: Release.all) func theShippedSettingsOpen(_ release: Release) throws {
        func read(_ text: String) throws -> Config.Configuration {
            try ConfigurationReader.read(Array(text.utf8), file: "lbd.yaml", hostname: "pi")
        }
        let shipped = try release.text("etc/lbd.yaml")
        #expect(try read(shipped) == Config.Configuration(hostname: "pi"))
        let uncommented = try read(shipped.replacing(#/(?m)^#(?=\w|  |- )/#, with: ""))
        #expect(uncommented.node == "raspberrypi")
        #expect(uncommented.kubernetes.loadBalancerClass == "example.org/lbd")
        #expect(uncommented.gossip.secretFile == "/etc/lbd/gossip-secret")
    }

    // MARK: In the cluster

    @Test(arguments: Release.all) func theCredentialsOpen(_ release: Release) throws {
        let credentials = try Kubeconfig.read(release.bytes("etc/kubeconfig"), file: "kubeconfig")
        #expect(credentials.server == "http://10.77.0.1:6443")
        #expect(credentials.identity == .token("token-of-lbd-token"))
        let secrets = try JSONSerialization.jsonObject(with: Data(release.bytes("cluster/secrets.json"))) as? [Any]
        let accounts = try (secrets ?? []).compactMap {
            AccountSecret(Array(try JSONSerialization.data(withJSONObject: $0)))
        }
        #expect(accounts.map(\.token) == ["token-of-lbd-token"])
    }

    @Test(arguments: Release.all) func theLeasesOpen(_ release: Release) throws {
        var leases = try release.leases()
        func take(_ name: String) throws -> Lease {
            defer { leases[name] = nil }
            return try #require(leases[name])
        }
        let leader = try take("lbd-controller")
        #expect(try leader.holderIdentity + "\n" == "gooseberry_" + release.text("state/instance"))
        #expect(leader.durationSeconds == 15)
        for (node, number) in Release.nodes {
            let lease = try take("lbd-node-\(node)")
            let text = try #require(lease.addresses)
            let (presence, edition) = (NodeAttributes(text), try #require(AttributesVersion(inAnnotation: text)))
            let prefixes = ["10.77.0.\(number)/24", "192.168.2.\(number)/24", "fd00:2::\(number)/64"]
            #expect(lease.holderIdentity == node)
            #expect(presence.prefixes.map(\.description) == prefixes)
            #expect(presence.isPreferred == (node == "gooseberry"))
            #expect("\(presence.text),\(edition.text)" == text)
        }
        if release.isAtLeast("0.2") {
            let text = try take("lbd-bindings").addresses ?? ""
            let bindings = AddressHistory.parseEntries(from: text).map { "\($0.service) \($0.address)" }
            #expect(bindings.sorted() == ["default/first 192.168.2.128", "default/second 192.168.2.129"])
        }
        // FeatureSampleTests opens these.
        let rest = release.isAtLeast("0.4") ? ["lbd-forwards", "lbd-names"] : []
        #expect(leases.keys.sorted() == rest, "a new Lease needs a test")
    }

    @Test(arguments: Release.all) func theServicesOpen(_ release: Release) throws {
        let services = try services(of: release)
        #expect(services.compactMapValues(\.ingress.first) == release.services.mapValues { Service.Ingress.ip($0) })
        guard release.isAtLeast("0.2") else { return }
        #expect(services["web"]?.annotations[Service.poolAnnotation] == "home")
        #expect(services["leased"]?.annotations[Service.poolAnnotation] == "router")
        #expect(services["leased"]?.annotations[Service.leaseAnnotation] == "default/leased")
    }

    // MARK: For other programs

    /// During an upgrade the present `lbd status` asks an older daemon.
    @Test(arguments: [
        "status.json", "page-status.json", "bypass-status.json", "rescheduling/status.json", "replacements/status.json",
    ])
    func theStatusKeepsEveryKey(file: String) throws {
        let release = Release.latest
        let status = try JSONDecoder().decode(NodeStatus.self, from: Data(release.bytes(file)))
        #expect(status.version.hasPrefix(release.name + "."))
        #expect(status.leader == "gooseberry" || status.bypasses != nil)
        let addresses = status.services.flatMap(\.addresses).map(\.address)
        #expect(Set(addresses) == Set(release.services.values))
        try expectJSON(JSONEncoder().encode(status), contains: release.bytes(file))
    }
}
