import KubeWatch
import Testing

@testable import Balancer
@testable import ClusterState

/// A MetalLB in the same cluster.
@Suite struct MetalLBPodsTests {
    private static let controller = ObjectKey(namespace: "metallb-system", name: "controller-65db86ddc6-x7k2p")

    private static func pod(_ phase: String = "Running", isBeingDeleted: Bool = false) -> Event {
        let pod = Pod(metadata: ObjectMeta(key: controller), phase: phase, isBeingDeleted: isBeingDeleted)
        return .change(.upserted(.pod(pod)))
    }

    private static let podIsGone = Event.change(.deleted(.pod, controller))

    /// All lists but that of the Pods are complete.
    private func rig(_ allocation: AllocationPolicy) -> Rig {
        var rig = Rig(Settings(nodeName: "pi1", installationID: "a", allocation: allocation))
        rig.send(.pools(Rig.pool, from: .file))
        rig.put(.named("a"))
        for kind in Cluster.neededKinds.sorted() { rig.send(.change(.synced(kind))) }
        return rig
    }

    private func messages(_ rig: Rig, _ id: Record.MessageID) -> [String] {
        rig.directives.compactMap { directive in
            if case .record(let record) = directive, record.id == id { record.message } else { nil }
        }
    }

    // MARK: The controller

    @Test func lbdDoesNotAllocateWhileTheControllerRuns() {
        var rig = rig(.auto)
        rig.send(Self.pod())
        rig.send(.change(.synced(.pod)))
        rig.pass(.seconds(60))
        #expect(rig.address(of: "a") == nil)
        #expect(rig.lease("lbd-controller")?.holderIdentity == "pi1_a", "somebody has to tell of it")
        #expect(
            messages(rig, .allocationYielded) == [
                "MetalLB's controller is running (pod metallb-system/controller-65db86ddc6-x7k2p) "
                    + "and still assigns addresses to Services, so "
                    + "lbd only announces them. To have lbd assign them, stop the controller or set `allocate: always` in lbd.yaml"
            ])
        let problem =
            "MetalLB's controller still assigns the addresses (pod metallb-system/controller-65db86ddc6-x7k2p); "
        #expect(rig.status?.contains(problem) == true)
        #expect(
            rig.node.overview(at: rig.now).services.first?.problem
                == "MetalLB's controller (pod metallb-system/controller-65db86ddc6-x7k2p) assigns the addresses, and "
                + "has not assigned it one")
    }

    /// The controller's writes may take effect after it ends, so the next leader must wait for the Lease to expire.
    @Test func stoppingWhileTheControllerAllocatesDoesNotReleaseTheLease() {
        var rig = rig(.auto)
        rig.send(Self.pod())
        rig.send(.change(.synced(.pod)))
        rig.pass(.seconds(10))
        rig.send(.stop)
        rig.pass(.seconds(5))
        #expect(rig.lease("lbd-controller")?.holderIdentity == "pi1_a")
        #expect(rig.directives.last == .exit)
    }

    /// lbd also leaves the statuses that the controller wrote unchanged.
    @Test func addressesAssignedByTheControllerAreAnnounced() {
        var rig = rig(.auto)
        rig.send(Self.pod())
        rig.send(.change(.synced(.pod)))
        rig.send(.change(.upserted(.node(Node(metadata: rig.meta("", "pi1"))))))
        rig.putEndpoints("a", on: ["pi1"])
        rig.pass(.seconds(10))
        rig.change("a") { $0.ingress = [.ip("192.168.1.249")] }
        rig.put(.named("b", ingress: ["203.0.113.9"]))
        rig.change("a") { $0.loadBalancerIP = "192.168.1.242" }
        #expect(rig.claims.map(\.address.description) == ["192.168.1.249"])
        #expect(rig.unanswered.isEmpty && rig.address(of: "b") == "203.0.113.9")
    }

    /// The controller may have written just before it ended. As after a change of leader, lbd waits for those writes to
    /// take effect and then lists the Services.
    @Test func lbdAllocatesOnceTheStoppedControllersLastWritesAreKnown() {
        var rig = rig(.auto)
        rig.send(Self.pod())
        rig.send(.change(.synced(.pod)))
        rig.pass(.seconds(20))
        rig.clear()
        rig.send(Self.podIsGone)
        rig.pass(.milliseconds(4_900))
        #expect(rig.writes { $0 == .relist(.service) }.isEmpty)
        // Written by the controller, and not delivered by the watch yet.
        var late = Service.named("late", ingress: ["192.168.1.240"])
        late.metadata = rig.meta("default", "late")
        rig.services[late.metadata.key] = late
        rig.pass(.milliseconds(200))
        #expect(rig.address(of: "a") == "192.168.1.241")
        #expect(
            messages(rig, .allocationResumed) == ["MetalLB's controller is gone: lbd now assigns addresses to Services"]
        )
        #expect(rig.status?.contains("MetalLB") == false)
    }

    /// A Pod that is not Running, or is terminating, assigns no addresses.
    @Test(arguments: [
        pod("Pending"), pod("Succeeded"), pod("Failed"), pod(isBeingDeleted: true),
    ])
    func aControllerThatIsNotRunningIsIgnored(pod: Event) {
        var rig = rig(.auto)
        rig.send(pod)
        rig.send(.change(.synced(.pod)))
        rig.pass(.seconds(1))
        #expect(rig.address(of: "a") == "192.168.1.240")
    }

    @Test func theLeaderStopsAllocatingWhenAControllerStarts() {
        var rig = Rig.leader(services: [.named("a")])
        #expect(rig.address(of: "a") == "192.168.1.240")
        rig.send(Self.pod("Pending"))
        rig.put(.named("b"))
        #expect(rig.address(of: "b") == "192.168.1.241")
        rig.send(Self.pod())
        rig.put(.named("c"))
        rig.pass(.seconds(30))
        #expect(rig.address(of: "c") == nil)
        rig.send(Self.pod(isBeingDeleted: true))
        rig.pass(.seconds(6))
        #expect(rig.address(of: "c") == "192.168.1.242")
        #expect(messages(rig, .allocationYielded).count == 1)
    }

    /// While the watch on Pods is broken, a controller may start unseen.
    @Test func nothingIsAllocatedUntilThePodWatchRecovers() {
        var rig = Rig.leader()
        rig.send(.change(.interrupted(.pod, reason: "closed")))
        rig.put(.named("a"))
        rig.pass(.seconds(5))
        #expect(rig.address(of: "a") == nil)
        rig.send(.change(.synced(.pod)))
        #expect(rig.address(of: "a") == "192.168.1.240")
    }

    /// After a freeze the leader may see new Services before it sees the controller.
    @Test(arguments: [false, true]) func writesInFlightAreDroppedWhenAControllerStarts(hasWrites: Bool) {
        var rig = Rig.leader()
        rig.answersStatus = false
        if hasWrites { rig.put(.named("a")) }
        rig.clear()
        rig.send(Self.pod())
        let drop = Directive.dropConnections(reason: "MetalLB's controller assigns addresses to Services")
        #expect(rig.directives.contains(drop) == hasWrites)
    }

    /// In a rolling update the new Pod runs before the old one ends.
    @Test func replacingTheControllersPodIsNotLogged() {
        var rig = Rig.leader()
        rig.send(Self.pod())
        let key = ObjectKey(namespace: "metallb-system", name: "controller-7cf77c64fb-2lq8m")
        rig.send(.change(.upserted(.pod(Pod(metadata: ObjectMeta(key: key), phase: "Running")))))
        rig.send(Self.podIsGone)
        rig.pass(.seconds(30))
        #expect(messages(rig, .allocationYielded).count == 1)
        #expect(messages(rig, .allocationResumed).isEmpty)
        #expect(rig.status?.contains("(pod metallb-system/controller-7cf77c64fb-2lq8m)") == true)
    }

    @Test func onlyTheLeaderReportsTheController() {
        var rig = rig(.auto)
        rig.putLease("lbd-controller") { lease in
            lease.holderIdentity = "pi2_b"
            lease.durationSeconds = 15
        }
        rig.send(Self.pod())
        rig.send(.change(.synced(.pod)))
        rig.pass(.seconds(10))
        #expect(messages(rig, .allocationYielded).isEmpty && rig.status?.contains("MetalLB") == false)
        rig.pass(.seconds(10))
        #expect(messages(rig, .allocationYielded).count == 1)
        // Another daemon takes the Lease: the controller is still there.
        rig.putLease("lbd-controller") { $0.holderIdentity = "pi3_c" }
        #expect(messages(rig, .allocationResumed).isEmpty && rig.status?.contains("MetalLB") == false)
    }

    @Test func noLeaderIsElectedBeforeThePodsAreListed() {
        var rig = rig(.auto)
        rig.pass(.seconds(60))
        #expect(rig.lease("lbd-controller") == nil && rig.address(of: "a") == nil)
        #expect(rig.lease("lbd-node-pi1") != nil, "what is answered for does not wait")
        rig.send(.change(.synced(.pod)))
        rig.pass(.seconds(1))
        #expect(rig.address(of: "a") == "192.168.1.240")
    }

    @Test func lbdAllocatesIfReadingPodsIsForbidden() {
        var rig = rig(.auto)
        rig.send(.change(.forbidden(.pod, message: "pods is forbidden")))
        rig.pass(.seconds(1))
        #expect(rig.address(of: "a") == "192.168.1.240")
        rig.pass(.seconds(6))
        #expect(
            messages(rig, .readRefused) == [
                "cannot read Pods: pods is forbidden; grant lbd its RBAC permissions with `lbd enroll`"
            ])
    }

    // MARK: The key `allocate`

    @Test func allocateAlwaysIgnoresTheController() {
        var rig = rig(.always)
        rig.send(Self.pod())
        rig.pass(.seconds(1))
        #expect(rig.address(of: "a") == "192.168.1.240")
        #expect(messages(rig, .allocationYielded).isEmpty)
    }

    @Test func allocateNeverNeverTakesTheLease() {
        var rig = rig(.never)
        rig.send(.change(.synced(.pod)))
        rig.pass(.seconds(60))
        #expect(rig.lease("lbd-controller") == nil && rig.address(of: "a") == nil)
        #expect(rig.lease("lbd-node-pi1") != nil)
        rig.send(.stop)
        rig.pass(.seconds(1))
        #expect(rig.directives.last == .exit)
    }

    // MARK: MetalLB's custom resources

    private static func speaker(_ node: String) -> Pod {
        let metadata = ObjectMeta(key: ObjectKey(namespace: "metallb-system", name: "speaker-\(node)"))
        return Pod(metadata: metadata, nodeName: node, phase: "Running", component: .speaker)
    }

    /// A speaker outside lbd's gossip group would announce the same addresses.
    @Test func customResourcesWaitForSpeakersThatAreNotInTheGroup() {
        var rig = Rig.leader()
        let own = Rig.pools("192.168.1.240-192.168.1.250", "192.168.1.200-192.168.1.210")
        for node in ["pi2", "pi3"] { rig.send(.change(.upserted(.pod(Self.speaker(node))))) }
        rig.send(Group.member("pi3", isParticipating: nil))
        rig.send(.pools(own, from: .resources(text: "theirs")))
        let told =
            "MetalLB's speaker on node \"pi2\" announces its IPAddressPools and is not in lbd's gossip group: lbd "
            + "takes over when it is gone; "
        #expect(rig.pools == Rig.pool && rig.status?.contains(told) == true)
        // The ConfigMap of an older MetalLB does not count beside them either.
        let key = ObjectKey(namespace: "metallb-system", name: "config")
        rig.send(.pools(Rig.pools("192.168.1.0/24"), from: .configMap(ObjectMeta(key: key), text: "old")))
        #expect(rig.pools == Rig.pool)
        rig.send(Group.member("pi2", isParticipating: nil))
        #expect(rig.pools == own && rig.status?.contains("MetalLB") == false)
        rig.send(Group.member("pi2", .dead, isParticipating: nil))
        rig.send(.pools(Rig.pool, from: .resources(text: "edited")))
        #expect(rig.pools == Rig.pool, "they stay lbd's")
    }

    /// The speaker's Pod stays Running forever, since no kubelet updates it.
    @Test func aSpeakerOnADeadNodeDoesNotBlockTheTakeover() {
        var rig = Rig.leader()
        let own = Rig.pools("192.168.1.240-192.168.1.250", "192.168.1.200-192.168.1.210")
        rig.send(.change(.upserted(.pod(Self.speaker("pi2")))))
        rig.send(.pools(own, from: .resources(text: "theirs")))
        #expect(rig.pools == Rig.pool)
        let metadata = ObjectMeta(key: ObjectKey(namespace: "", name: "pi2"))
        rig.send(.change(.upserted(.node(Node(metadata: metadata, isUnreachable: true)))))
        #expect(rig.pools == own && rig.status?.contains("MetalLB") == false)
    }

    /// Uninstalling MetalLB deletes its CRDs first, and then its speakers.
    @Test(arguments: [(59, true), (61, false)])
    func resourcesDeletedBeforeTheSpeakersStayValidForAMinute(seconds: Int, isInForce: Bool) {
        var rig = Rig.leader()
        let own = Rig.pools("192.168.1.240-192.168.1.250", "192.168.1.200-192.168.1.210")
        let pod = Self.speaker("pi2")
        rig.send(.change(.upserted(.pod(pod))))
        rig.send(.pools(own, from: .resources(text: "theirs")))
        rig.send(.resourcesVanished)
        rig.pass(.seconds(seconds))
        #expect(rig.pools == Rig.pool)
        rig.send(.change(.deleted(.pod, pod.metadata.key)))
        #expect((rig.pools == own) == isInForce)
    }

    /// This also holds if lbd has its own pools, such as from an old file.
    @Test func noNewAddressIsAnnouncedWhileASpeakerIsOutsideTheGroup() {
        var rig = Rig.leader(services: [.named("web")])
        rig.putEndpoints("web", on: ["pi1"])
        rig.pass(.seconds(1))
        #expect(rig.announcedAddresses.count == 1)
        let pod = Self.speaker("pi2")
        rig.send(.change(.upserted(.pod(pod))))
        rig.put(.named("new"))
        rig.putEndpoints("new", on: ["pi1"])
        rig.pass(.seconds(20))
        #expect(rig.announcedAddresses.count == 1 && rig.address(of: "new") != nil)
        rig.send(.change(.deleted(.pod, pod.metadata.key)))
        rig.pass(.seconds(1))
        #expect(rig.announcedAddresses.count == 2)
    }

    /// MetalLB does not announce these Services.
    @Test func servicesOfLbdsOwnClassDoNotWaitForSpeakers() {
        var service = Service.named("new")
        service.loadBalancerClass = "lbd.io/lbd"
        var rig = Rig.leader(Settings(nodeName: "pi1", installationID: "a", loadBalancerClass: "lbd.io/lbd"))
        rig.send(.change(.upserted(.pod(Self.speaker("pi2")))))
        rig.put(service)
        rig.putEndpoints("new", on: ["pi1"])
        rig.pass(.seconds(1))
        #expect(rig.announcedAddresses.count == 1)
    }

    @Test func customResourcesAreTakenOverWhenTheSpeakersAreGone() {
        var rig = Rig.leader()
        let own = Rig.pools("192.168.1.240-192.168.1.250", "192.168.1.200-192.168.1.210")
        let pods = [Self.speaker("pi1"), Self.speaker("pi2")]
        for pod in pods { rig.send(.change(.upserted(.pod(pod)))) }
        rig.send(.pools(own, from: .resources(text: "theirs")))
        for (pod, pools) in zip(pods, [Rig.pool, own]) {
            rig.send(.change(.deleted(.pod, pod.metadata.key)))
            #expect(rig.pools == pools)
        }
    }
}
