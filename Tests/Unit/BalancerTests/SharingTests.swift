import KubeWatch
import Testing
import Wire

@testable import Balancer

/// Which Services share an address, and why others do not.
@Suite struct SharingTests {
    private static let address = "192.168.1.242"

    private func service(
        _ name: String, port: UInt16, key: String?, app: String = "", annotation: String = "metallb.io/allow-shared-ip"
    ) -> Service {
        var service = Service.named(
            name, port: port, address: Self.address, annotations: key.map { [annotation: $0] } ?? [:])
        service.isTrafficLocal = !app.isEmpty
        service.selector = ["app": app]
        return service
    }

    // MARK: A chart's upgrade

    /// Between the two changes the Services are not allowed to share.
    @Test func sharersThatChangeOneAfterTheOtherKeepTheirAddress() {
        var rig = Rig.leader(services: [
            service("tcp", port: 53, key: "dns", app: "dns"), service("udp", port: 54, key: "dns", app: "dns"),
        ])
        for (key, app) in [("pihole", "dns"), ("pihole", "pihole")] {
            for name in ["tcp", "udp"] {
                rig.change(name) { service in
                    service.annotations = ["metallb.io/allow-shared-ip": key]
                    service.selector = ["app": app]
                }
                rig.pass(.seconds(3))
            }
        }
        rig.clear()
        rig.pass(.seconds(60))
        #expect(rig.address(of: "tcp") == Self.address && rig.address(of: "udp") == Self.address)
        #expect(rig.writes { if case .serviceStatus = $0 { true } else { false } }.isEmpty)
        // Neither has endpoints.
        #expect(rig.events.map(\.reason) == ["NotAnnounced", "NotAnnounced"])
    }

    @Test func theServiceThatStopsSharingMovesAfterAWhile() {
        let key = ["metallb.io/allow-shared-ip": "web"]
        var rig = Rig.leader()
        rig.put(.named("a", port: 80, annotations: key))
        rig.put(.named("b", port: 443, annotations: key))
        rig.change("a") { $0.annotations = [:] }
        rig.pass(.seconds(9))
        #expect(rig.address(of: "a") == "192.168.1.240")
        rig.pass(.seconds(2))
        #expect(rig.address(of: "a") == "192.168.1.241" && rig.address(of: "b") == "192.168.1.240")
    }

    // MARK: Why not

    private func refusal(_ first: Service, _ second: Service) -> String? {
        var rig = Rig.leader(services: [first])
        rig.put(second)
        #expect(rig.address(of: second.metadata.key.name) == nil)
        let reason = rig.node.overview(at: rig.now).services.first { $0.name == second.metadata.key.name }?.problem
        #expect(rig.messages.last == reason.map { "Failed to allocate IP for \"\(second.metadata.key)\": \($0)" })
        let beginning = "192.168.1.242 is in use by \"default/web\""
        #expect(reason?.hasPrefix(beginning) == true)
        let cure = reason?.contains("not shared") == true ? "correct that" : "move that Service"
        let end = ": \(cure), or request another address"
        #expect(reason?.hasSuffix(end) == true)
        return reason.map { String($0.dropFirst(beginning.count).dropLast(end.count)) }
    }

    @Test func theReasonWhyAnAddressIsNotSharedIsReported() {
        let web = service("web", port: 80, key: "front", app: "web")
        #expect(
            refusal(web, service("mqtt", port: 1_883, key: "front", app: "mqtt"))
                == ", and not shared (if one has externalTrafficPolicy Local, both need that policy and the "
                + "same selector)"
        )
        #expect(
            refusal(web, service("mqtt", port: 80, key: "front", app: "web"))
                == ", and not shared (both use port 80/TCP)")
        #expect(
            refusal(web, service("mqtt", port: 1_883, key: "back", app: "web"))
                == ", and not shared (the annotation allow-shared-ip is \"back\" on this Service but "
                + "\"front\" on that one)"
        )
        #expect(
            refusal(web, service("mqtt", port: 1_883, key: nil))
                == ", and not shared (to share it, this Service needs the annotation "
                + "metallb.io/allow-shared-ip: front too)"
        )
        #expect(
            refusal(service("web", port: 80, key: nil), service("mqtt", port: 1_883, key: "front"))
                == ", and not shared (to share it, that Service needs the annotation "
                + "metallb.io/allow-shared-ip: front too)"
        )
        #expect(
            refusal(web, service("ssh", port: 22, key: "front", annotation: "metallb.universe.tf/allow-shared"))
                == ", and not shared (the annotation \"metallb.universe.tf/allow-shared\" is not known; it should be "
                + "allow-shared-ip)"
        )
        #expect(refusal(service("web", port: 80, key: nil), service("ssh", port: 22, key: nil)) == "")
    }

    /// The failure is reported again when the other Service is deleted, though its address is still in use.
    @Test func anAddressHeldByAFinalizerIsReportedAsSuch() {
        var rig = Rig.leader(services: [service("web", port: 80, key: nil)])
        rig.put(service("next", port: 80, key: nil))
        rig.clear()
        rig.change("web") { service in
            service.isBeingDeleted = true
            service.finalizers = ["service.kubernetes.io/load-balancer-cleanup"]
        }
        let text =
            "192.168.1.242 is in use by \"default/web\", which is being deleted and waits for its finalizer "
            + "\"service.kubernetes.io/load-balancer-cleanup\": start the responsible controller or, if it is gone for "
            + "good, run: kubectl -n default patch service web --type merge -p '{\"metadata\":{\"finalizers\":null}}'"
        #expect(rig.messages == ["Failed to allocate IP for \"default/next\": \(text)"])
        #expect(rig.node.overview(at: rig.now).services.first { $0.name == "next" }?.problem == text)
        rig.delete("web")
        #expect(rig.address(of: "next") == Self.address)
    }
}
