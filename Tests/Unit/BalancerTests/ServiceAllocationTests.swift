import Testing
import Wire

@testable import Balancer
@testable import KubeWatch

/// Pools that are for certain Services: `serviceAllocation` of an IPAddressPool.
@Suite struct ServiceAllocationTests {
    private static func pool(_ name: String, _ octet: Int, _ allocation: ServiceAllocation?) -> Pool {
        let range = AddressRange(text: "192.168.1.\(octet)-192.168.1.\(octet + 1)")
        var pool = Pool(name: name, ranges: [range].compactMap { $0 })
        pool.allocation = allocation
        return pool
    }

    private static func selector(_ key: String, _ value: String) -> LabelSelector {
        LabelSelector(requirements: [.init(key: key, comparison: .isIn, values: [value])])
    }

    private static func service(_ name: String, _ labels: [String: String] = [:], pool: String? = nil) -> Service {
        var service = Service.named(name, annotations: pool.map { ["metallb.io/address-pool": $0] } ?? [:])
        service.labels = labels
        return service
    }

    private static func putNamespace(_ rig: inout Rig, _ namespace: String, _ labels: [String: String]) {
        rig.send(.change(.upserted(.namespace(Namespace(metadata: rig.meta("", namespace), labels: labels)))))
        rig.send(.change(.synced(.namespace)))
    }

    /// Pools with an allocation come first, by priority; 0 comes last among them.
    @Test func thePriorityDecides() {
        let pools = Pools(pools: [
            Self.pool("plain", 200, nil), Self.pool("last", 210, ServiceAllocation()),
            Self.pool("second", 220, ServiceAllocation(priority: 20)),
            Self.pool("first", 230, ServiceAllocation(priority: 10)),
        ])
        var rig = Rig.leader(pools: pools)
        let names = (0..<8).map { "s\($0)" }
        for name in names { rig.put(Self.service(name)) }
        rig.pass(.seconds(1))
        let expected = [230, 231, 220, 221, 210, 211, 200, 201].map { "192.168.1.\($0)" }
        #expect(names.map { rig.address(of: $0) } == expected)
    }

    @Test func aPoolAssignsNothingToServicesThatItDoesNotSelect() {
        let allocation = ServiceAllocation(namespaces: ["default"], serviceSelectors: [Self.selector("tier", "web")])
        var rig = Rig.leader(pools: Pools(pools: [Self.pool("web", 200, allocation)]))
        rig.put(Self.service("web", ["tier": "web"]))
        #expect(rig.address(of: "web") == "192.168.1.200")
        let reason =
            "Failed to allocate IP for \"default/NAME\": the pool \"web\" is reserved for other Services: check the "
            + "IPAddressPool's serviceAllocation"
        for service in [Self.service("plain"), Self.service("asks", pool: "web")] {
            rig.put(service)
            let name = service.metadata.key.name
            #expect(rig.address(of: name) == nil)
            #expect(rig.messages.contains(reason.split(separator: "NAME").joined(separator: name)))
        }
        // Once the selector matches, the Service gets an address.
        rig.change("plain") { $0.labels = ["tier": "web"] }
        #expect(rig.address(of: "plain") == "192.168.1.201")
    }

    /// A Service that may have an address of the pool is not held up by one that waits before it and may not.
    @Test func aSelectedServiceDoesNotWaitBehindUnselectedOnes() {
        let allocation = ServiceAllocation(serviceSelectors: [Self.selector("tier", "web")])
        var rig = Rig.leader(pools: Pools(pools: [Self.pool("web", 200, allocation), Self.pool("plain", 210, nil)]))
        for name in ["a", "b"] { rig.put(Self.service(name, ["tier": "web"])) }
        for name in ["c", "d", "e"] { rig.put(Self.service(name)) }
        rig.put(Self.service("f", ["tier": "web"]))
        #expect(rig.address(of: "e") == nil && rig.address(of: "f") == nil)
        rig.delete("a")
        rig.pass(.seconds(1))
        #expect(rig.address(of: "e") == nil && rig.address(of: "f") == "192.168.1.200")
    }

    /// Before the Namespaces are known, no Service gets an address of the pool, and none loses its own.
    @Test func namespacesAreChosenByTheirLabels() {
        let allocation = ServiceAllocation(priority: 1, namespaceSelectors: [Self.selector("team", "a")])
        let pools = Pools(pools: [Self.pool("plain", 200, nil), Self.pool("team", 210, allocation)])
        var held = Self.service("held")
        held.ingress = [.ip("192.168.1.210")]
        var rig = Rig.leader(pools: pools, services: [held, Self.service("new")])
        #expect(rig.address(of: "new") == "192.168.1.200" && rig.address(of: "held") == "192.168.1.210")

        Self.putNamespace(&rig, "default", ["team": "a"])
        rig.put(Self.service("later"))
        #expect(rig.address(of: "later") == "192.168.1.211" && rig.address(of: "held") == "192.168.1.210")

        // The Namespace goes to another team: its Services move, as far as there is room.
        Self.putNamespace(&rig, "default", ["team": "b"])
        rig.pass(.seconds(1))
        let addresses = ["new", "held", "later"].map { rig.address(of: $0) }
        #expect(addresses == ["192.168.1.200", "192.168.1.201", "192.168.1.211"])
    }
}
