import KubeWatch
import Testing

@testable import ClusterSetup

/// What `lbd enroll` finds of MetalLB in a cluster, as the manifests and the chart install it.
@Suite struct MetalLBProgramsTests {
    private static func object(_ name: String, _ labels: [String: JSONValue], _ arguments: String...) -> JSONValue {
        let container: JSONValue = ["name": "main", "args": .array(arguments.map(JSONValue.string))]
        return [
            "metadata": ["name": .string(name), "labels": .object(labels)],
            "spec": ["template": ["spec": ["containers": .array([container])]]],
        ]
    }

    private static let other = object("web", ["app": "web"], "--lb-class=mine")

    @Test func thoseOfTheManifests() throws {
        let programs = try #require(
            MetalLBPrograms(
                namespace: "metallb-system",
                deployments: [Self.other, Self.object("controller", ["app": "metallb"], "--port=7472")],
                daemonSets: [Self.object("speaker", ["app": "metallb"], "--port=7472", "--log-level=info")]))
        #expect(programs.removal == "kubectl -n metallb-system delete deployment/controller daemonset/speaker")
        #expect(programs.loadBalancerClass == nil && !programs.ignoresExclusion)
    }

    @Test func thoseOfTheChart() throws {
        let labels: [String: JSONValue] = ["app.kubernetes.io/name": "metallb"]
        let programs = try #require(
            MetalLBPrograms(
                namespace: "home", deployments: [Self.object("metallb-controller", labels, "--lb-class=home/lb")],
                daemonSets: [Self.object("metallb-speaker", labels, "--lb-class=home/lb", "--ignore-exclude-lb=true")]))
        #expect(programs.names == ["deployment/metallb-controller", "daemonset/metallb-speaker"])
        #expect(programs.loadBalancerClass == "home/lb" && programs.ignoresExclusion)
    }

    @Test func otherProgramsAreNone() {
        #expect(MetalLBPrograms(namespace: "home", deployments: [Self.other], daemonSets: []) == nil)
        #expect(MetalLBPrograms(namespace: "home", deployments: ["text"], daemonSets: [[:]]) == nil)
    }
}
