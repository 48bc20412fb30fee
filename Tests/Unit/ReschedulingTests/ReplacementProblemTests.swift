import Model
import Testing
import Wire

@testable import KubeWatch
@testable import Rescheduling

private let evicted = "was evicted"

private func container(_ image: String, _ policy: String = "IfNotPresent") -> String {
    #""containers":[{"image":"\#(image)","imagePullPolicy":"\#(policy)"}]"#
}

private func pod(on node: String, app: String, in namespace: String = "home", spec: String = "", extra: String = "")
    -> String
{
    #"{"metadata":{\#(extra)"namespace":"\#(namespace)","name":"n","uid":"n","labels":{"app":"\#(app)"}},"#
        + #""spec":{\#(spec.isEmpty ? "" : spec + ",")"nodeName":"\#(node)"}}"#
}

private func apart(from app: String, by key: String = "host", _ extra: String = "") -> String {
    #""affinity":{"podAntiAffinity":{"requiredDuringSchedulingIgnoredDuringExecution":"#
        + #"[{\#(extra)"topologyKey":"\#(key)","labelSelector":{"matchLabels":{"app":"\#(app)"}}}]}}"#
}

private func spread(by key: String = "host", _ extra: String = "", when: String = "DoNotSchedule") -> String {
    #""topologySpreadConstraints":[{\#(extra)"maxSkew":1,"topologyKey":"\#(key)","whenUnsatisfiable":"\#(when)","#
        + #""labelSelector":{"matchExpressions":[{"key":"app","operator":"In","values":["x","y"]}]}}]"#
}

extension Rig {
    /// The app becomes a DNS server and a registry at 192.168.2.53.
    fileprivate mutating func expose() {
        situation.routing.services[Self.key]?.ingress = [.ip("192.168.2.53")]
        situation.routing.services[Self.key]?.ports = [.init(.udp, 53), .init(.tcp, 5000)]
        situation.routing.services[Self.key]?.proxying.ports = [
            .init(name: "", port: .init(.tcp, 5000), nodePort: 32000)
        ]
    }
}

@Suite struct ReplacementProblemTests {
    @Test(arguments: [
        ("nginx", "docker.io/library/nginx:latest", true), ("nginx:1", "docker.io/library/nginx:2", false),
        ("me/app:1", "docker.io/me/app:1", true), ("index.docker.io/app", "app:latest", true),
        ("me/app:1@sha256:ab", "docker.io/me/app@sha256:ab", true), ("me/app:1@sha256:ab", "me/app:1", false),
        ("pi:5000/app", "pi:5000/app:latest", true), ("pi:5000/app", "pi:5001/app", false),
        ("localhost/app", "app", false), ("", "/", true), (":/@", "x", false),
    ])
    func anImageHasSeveralNames(asked: String, reported: String, isSame: Bool) {
        #expect((Image(asked) == Image(reported)) == isSame)
    }

    @Test func anImageThatIsNeverPulledMustBeOnEveryPossibleNode() {
        func check(_ words: String, spec: String = container("app:1", "Never"), _ change: (inout Rig) -> Void) {
            expect(words) { rig in
                (rig.spec, rig.images) = (spec, ["a": ["docker.io/library/app:1"]])
                rig.add("c")
                change(&rig)
            }
        }
        let lacking = #"node "c" lacks the image app:1, and its imagePullPolicy is Never"#
        check(lacking) { _ in }
        check(lacking, spec: #""initContainers":[{"image":"app:1","imagePullPolicy":"Never"}]"#) { _ in }
        check(lacking, spec: #""volumes":[{"image":{"reference":"app:1","pullPolicy":"Never"}}]"#) { _ in }
        check(evicted) { $0.images["c"] = ["app:1"] }
        check(evicted) { $0.situation.nodes["c"]?.taints = [Taint(key: "cordon", effect: "NoSchedule")] }
        check(evicted, spec: container("app:1")) { _ in }
        check("cannot list the pods and nodes") {
            $0.intercept = { step, _ in if case .images = step { 500 } else { 200 } }
        }
    }

    @Test(arguments: [
        (container("app:1"), ["192.168.2.53"], false), (container("had:1", "Always"), ["192.168.2.53"], false),
        (container("had:1"), ["192.168.2.53"], true), (container("10.0.0.1/app"), ["192.168.2.53"], true),
        (container("app:1"), ["192.168.2.53", "192.168.2.1"], true), (container("app:1"), [], true),
    ])
    func aPullMayNeedTheAppAsResolver(spec: String, servers: [String], isEvicted: Bool) {
        expect(isEvicted ? evicted : #"node "a" needs home/app, its only resolver, to pull"#) { rig in
            rig.expose()
            (rig.spec, rig.images) = (spec, ["a": ["had:1"]])
            rig.nameServers = NameServers(servers.compactMap { IPAddress($0) })
        }
    }

    @Test func eachNodeHasItsOwnResolversAndWithdrawsOldOnes() {
        var rig = Rig()
        rig.expose()
        rig.add("c")
        rig.spec = container("app:1")
        rig.situation.stored = ["lbd-resolvers-a": "192.168.2.53", "lbd-resolvers-c": "192.168.2.53"]
        rig.pass(seconds: 20)
        #expect(rig.status.contains(#"node "c" needs home/app"#) && rig.situation.stored["lbd-resolvers-a"] == "")
    }

    @Test func aPodWaitsForAnotherAppThatItsPullNeeds() {
        var rig = Rig()
        let key = ObjectKey(namespace: "home", name: "registry")
        rig.situation.routing.services[key] = Service(metadata: ObjectMeta(key: key), ports: [.init(.tcp, 5000)])
        rig.spec = container("registry.lan:5000/app")
        rig.pass(seconds: 15)
        #expect(rig.evictionCount == 0 && rig.status.contains("needs home/registry, the registry"))
        rig.situation.routing.slices.update(
            .init(metadata: ObjectMeta(key: key), serviceName: key.name, endpoints: [.init(nodeName: "a")]))
        rig.pass(seconds: 5)
        #expect(rig.evictionCount == 1)
    }

    @Test(arguments: [
        ("192.168.2.53:5000", true), ("192.168.2.53:5001", false), ("192.168.2.54:5000", false),
        ("localhost:32000", true), ("app.local:5000", true), ("app.home.svc.cluster.local:5000", true),
        ("images.example.org:5000", true), ("routed.example.org", true), ("app.k8s.io", false), ("docker.io", false),
    ])
    func aPullMayNeedTheAppAsRegistry(registry: String, isNeeded: Bool) {
        expect(isNeeded ? "needs home/app, the registry, to pull" : evicted) { rig in
            rig.expose()
            rig.spec = container("\(registry)/app:1")
            rig.situation.routing.services[Rig.key]?.ports.append(.init(.tcp, 443))
            rig.situation.routing.services[Rig.key]?.annotations[Service.hostNameAnnotations[0]] =
                "a, Images.example.org"
            rig.situation.routing.routes.update(
                WebRoute(
                    metadata: ObjectMeta(key: Rig.key), hosts: ["routed.example.org"], addresses: [],
                    backends: [.init(service: Rig.key, port: "5000")]))
        }
    }

    private static let terminating = #""deletionTimestamp":"now","#
    private static let placements: [(String, String, String)] = [
        (apart(from: "y"), pod(on: "a", app: "y"), "anti-affinity"),
        (apart(from: "y"), pod(on: "a", app: "z"), evicted),
        (apart(from: "y"), pod(on: "a", app: "y", extra: terminating), "anti-affinity"),
        (apart(from: "y"), pod(on: "a", app: "y", in: "far"), evicted),
        (apart(from: "y", #""namespaces":["far"],"#), pod(on: "a", app: "y", in: "far"), "anti-affinity"),
        (apart(from: "y", #""namespaceSelector":{},"#), pod(on: "a", app: "y", in: "far"), "anti-affinity"),
        (apart(from: "y", by: "unknown"), pod(on: "a", app: "y"), evicted),
        (#""hostNetwork":false"#, pod(on: "a", app: "y", spec: apart(from: "x")), "anti-affinity"),
        (apart(from: "x"), pod(on: "a", app: "y"), evicted),
        (apart(from: "x", by: "zone"), pod(on: "a", app: "y"), "anti-affinity"),
        (spread(), pod(on: "a", app: "y"), "topology spread"), (spread(), pod(on: "a", app: "z"), evicted),
        (spread(), pod(on: "a", app: "y", extra: terminating), evicted),
        (spread(), pod(on: "a", app: "y", in: "far"), evicted), (spread(by: "zone"), pod(on: "a", app: "y"), evicted),
        (spread(when: "ScheduleAnyway"), pod(on: "a", app: "y"), evicted),
        (spread(#""nodeTaintsPolicy":"Honor","#), pod(on: "a", app: "y"), evicted),
        (spread(#""matchLabelKeys":["app"],"#), pod(on: "a", app: "y"), evicted),
        (spread(by: "zone", #""minDomains":2,"#), pod(on: "a", app: "y"), "topology spread"),
        (spread(by: "unknown"), pod(on: "a", app: "z"), "topology spread"),
    ]

    /// Both nodes are in one zone.
    @Test(arguments: placements) func otherPodsMayLeaveNoNode(spec: String, neighbour: String, words: String) {
        expect(words) { rig in
            (rig.spec, rig.neighbours) = (spec + #","nodeName":"b""#, ["a": [neighbour]])
            rig.templateSpec = spec
            for name in ["a", "b"] { rig.situation.nodes[name]?.labels["zone"] = "shelf" }
        }
    }

    @Test func anUnreachableNodeCountsOnlyIfItCouldGetTheReplacement() {
        for (selector, words) in [("", #"node "c" could get its replacement"#), (#""host":"a""#, evicted)] {
            expect(words) { rig in
                rig.spec = #""nodeSelector":{\#(selector)}"#
                rig.add("c")
                rig.situation.hosts["c"] = HostState(.alive, .unreachable)
            }
        }
    }
}
