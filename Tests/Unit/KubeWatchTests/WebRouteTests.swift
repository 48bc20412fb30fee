import Testing

@testable import KubeWatch

@Suite struct WebRouteTests {
    private var routes = WebRoutes()

    private mutating func add(_ schema: Schema, _ members: String, name: String = "door") throws {
        let json = #"{"metadata":{"namespace":"home","name":"\#(name)"},\#(members)}"#
        switch try schema.decode(Item.self, from: Array(json.utf8)) {
        case .object(.route(let route)): routes.update(route)
        case .object(.gateway(let gateway)): routes.update(gateway)
        default: Issue.record("unreadable: \(json)")
        }
    }

    private mutating func httpRoute(
        _ hosts: [String], section: String? = nil, accepted: String = "True", listener: String? = nil
    ) throws
        -> WebRoute
    {
        try add(
            .gateway,
            #"""
            "spec":{"listeners":[{"name":"web","port":80,"protocol":"HTTP","hostname":"plain.lan"},
            {"name":"tls","port":443,"protocol":"HTTPS","hostname":"*.example.org"},
            {"name":"ssh","port":22,"protocol":"TCP"}]},"status":{"addresses":[{"value":"10.0.0.1"}]}
            """#)
        let parent = #"{"name":"door","sectionName":\#(JSONValue(section).text)}"#
        let reported = #"{"name":"door","sectionName":\#(JSONValue(listener ?? section).text)}"#
        try add(
            .httpRoute,
            #"""
            "spec":{"parentRefs":[\#(parent)],"hostnames":\#(hosts),"rules":[{"filters":[{"type":"RequestRedirect"}]},
            {"matches":[{"path":{"value":"/tv"}}],"backendRefs":[{"name":"old","port":80,"weight":0},
            {"kind":"Bucket","name":"icons"},{"namespace":"media","name":"tv","port":8096}]}]},
            "status":{"parents":[{"parentRef":\#(reported),
            "conditions":[{"type":"Accepted","status":"\#(accepted)","reason":"NotAllowedByListeners"}]}]}
            """#)
        return try #require(routes.resolved(among: []).first)
    }

    @Test mutating func anHTTPRouteHasTheHostsThatItsListenersServe() throws {
        let route = try httpRoute(["a.b.example.org", "*.lan", "other.net"])
        let backend = WebRoute.Backend(service: ObjectKey(namespace: "media", name: "tv"), port: "8096")
        #expect(route.rules == ["a.b.example.org", "plain.lan"].map { .init(host: $0, path: "/tv", backend: backend) })
        #expect(route.hosts.map(route.hasTLS) == [true, false])
        #expect(route.addresses == ["10.0.0.1"] && route.backends == [backend] && route.rejection == nil)
        #expect(try httpRoute([], section: "web").hosts == ["plain.lan"])
    }

    @Test mutating func theStatusMayNameAListenerThatTheRouteLeavesOpen() throws {
        #expect(try httpRoute(["plain.lan"], listener: "web").addresses == ["10.0.0.1"])
        #expect(try httpRoute(["plain.lan"], section: "web", listener: "tls").addresses.isEmpty)
    }

    @Test(arguments: [
        ("Host(`a`, `b`)", true), ("HostHeader(`a`)", true), ("Host(`a`) && PathPrefix(`/b`, `/c`)", true),
        ("Host(`a`) || Host(`b`)", false), ("Host(`a`) && Header(`b`, `c`)", false),
    ])
    func theSyntaxOfTraefik2IsNoticed(rule: String, isOld: Bool) {
        #expect(Set(TraefikRule.matches(of: rule).map(\.hasOldSyntax)) == [isOld])
    }

    @Test mutating func aRejectedHTTPRouteHasNoAddress() throws {
        let route = try httpRoute(["plain.lan"], accepted: "False")
        #expect(route.addresses.isEmpty && route.rejection == "NotAllowedByListeners")
    }

    @Test(arguments: [
        (#""tls":{}"#, "10.0.0.1", true), (#""entryPoints":["websecure"]"#, "10.0.0.1", true),
        (#""entryPoints":["lan"]"#, "10.0.0.2", false), (#""ingressClassName":"inner""#, "10.0.0.2", false),
        (#""entryPoints":["traefik"]"#, nil, false),
    ])
    mutating func anIngressRouteFindsItsTraefik(member: String, address: String?, hasTLS: Bool) throws {
        let services = [("inner", "10.0.0.2", "lan"), ("traefik", "10.0.0.1", "web")].map { name, address, port in
            var service = Service(
                metadata: ObjectMeta(key: ObjectKey(namespace: "edge", name: name)),
                selector: ["app.kubernetes.io/name": "traefik"], ingress: [.ip(address)])
            service.proxying.ports = [.init(name: port, port: .init(.tcp, 80))]
            return service
        }
        try add(
            .ingressRoute,
            #"""
            "spec":{\#(member),"routes":[{"match":"Host(`a.lan`)","services":[{"name":"a","port":80},
            {"name":"b","port":"http"},{"kind":"TraefikService","name":"api@internal"}]}]}
            """#)
        let route = try #require(routes.resolved(among: services).first)
        #expect(route.addresses.first == address && route.hasTLS(for: "a.lan") == hasTLS)
        #expect(route.rules.isEmpty == (address == nil) && route.backends.map(\.port) == ["80", "http"])
    }

    /// Adds an IngressRoute. One with a `parent` has a backend, unless it `isLayer` between two others.
    private mutating func layer(
        _ name: String, _ match: String, parent: String? = nil, isLayer: Bool = false, _ more: String = ""
    ) throws {
        let reference: String = parent.map { #""parentRefs":[{"name":"\#($0)"}],"# } ?? ""
        let services: String = parent == nil || isLayer ? "" : #","services":[{"name":"a","port":80}]"#
        try add(
            .ingressRoute, #""spec":{\#(reference)\#(more)"routes":[{"match":"\#(match)"\#(services)}]}"#, name: name)
    }

    private func resolved(_ name: String) throws -> WebRoute {
        let key = ObjectKey(namespace: "edge", name: "traefik")
        let traefik = Service(metadata: ObjectMeta(key: key), ingress: [.ip("10.0.0.1")])
        return try #require(routes.resolved(among: [traefik]).first { $0.metadata.key.name == name })
    }

    @Test(arguments: [
        ("Host(`a.lan`)", "Header(`Role`, `admin`)", "a.lan/"), ("Host(`a.lan`)", "PathPrefix(`/x`)", "a.lan/x"),
        ("PathPrefix(`/x`)", "Host(`a.lan`)", "a.lan/x"), ("Host(`a.lan`) || Host(`b.lan`)", "Host(`a.lan`)", "a.lan/"),
        ("Host(`a.lan`) && PathPrefix(`/x`)", "PathPrefix(`/x/y`)", "a.lan/x/y"),
        ("Host(`a.lan`) && PathPrefix(`/x/`)", "PathPrefix(`/y`)", "a.lan/x/y"),
    ])
    mutating func aChildInheritsFromItsParents(outer: String, inner: String, expected: String) throws {
        try layer("root", outer, #""entryPoints":["lan"],"tls":{},"#)
        try layer("middle", "Method(`GET`)", parent: "root", isLayer: true)
        try layer("leaf", inner, parent: "middle")
        let leaf = try resolved("leaf")
        #expect(leaf.rules.map { ($0.host ?? "") + $0.path } == [expected] && leaf.hosts == ["a.lan"])
        #expect(leaf.hasTLS(for: "a.lan") && leaf.ports == ["lan"] && leaf.addresses == ["10.0.0.1"])
        #expect(try resolved("root").rules.isEmpty && resolved("middle").rules.isEmpty)
    }

    @Test mutating func aChildInheritsAnnotations() throws {
        try layer("root", "Host(`a.lan`)")
        try layer("leaf", "PathPrefix(`/x`)", parent: "root")
        var root = try #require(routes.resolved(among: []).last)
        (root.annotations, root.rules) = (["lbd.io/names": "false"], [.init(host: "a.lan", path: "/")])
        routes.update(root)
        #expect(try resolved("leaf").annotations == ["lbd.io/names": "false"])
    }

    @Test(arguments: [("missing", ""), ("leaf", ""), ("root", #""tls":{},"#), ("root", #""entryPoints":["web"],"#)])
    mutating func aChildThatTraefikRefusesHasNoAddress(parent: String, more: String) throws {
        try layer("root", "Host(`a.lan`)")
        try layer("leaf", "PathPrefix(`/x`)", parent: parent, more)
        #expect(try resolved("leaf").addresses.isEmpty && !resolved("leaf").hasStatus)
    }

    @Test(arguments: [
        ("Host(`A.lan`)\n", "a.lan"), (#"host("a", "b")"#, "a b"), ("PathPrefix(`/x`)", "/x"),
        ("Host(`a`) || Host(`b`) && Path(`/x`)", "a b/x"), ("(Host(`a`) || Host(`b`)) && Path(`/x`)", "a/x b/x"),
        ("Host(`a`) && !(PathPrefix(`/admin`) || Host(`b`))", "a"), ("Host(`a`) && PathRegexp(`^/x`)", "a/x"),
        (#"Host(`a`) && Header(`X`, `Host("b")`)"#, "a"), ("HostRegexp(`.+`) && Path(`/x`)", ""),
        ("Host(`a@b/<i>`)", ""), ("Host(`a`", ""), ("Host(`a`) x", ""), ("", ""),
    ])
    func aRuleOfTraefikIsRead(rule: String, expected: String) {
        let matches = TraefikRule.matches(of: rule).map { ($0.host ?? "") + ($0.path ?? "") }
        #expect(matches.joined(separator: " ") == expected)
    }

    @Test func aRuleIsBounded() {
        #expect(TraefikRule.matches(of: String(repeating: "(!", count: 2_000)).isEmpty)
        let product = Array(repeating: "Host(`a`,`b`)", count: 200).joined(separator: "&&")
        #expect(TraefikRule.matches(of: product).count == 32)
    }
}
