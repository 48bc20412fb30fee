import Foundation
import KubeWatch
import System
import Testing

@testable import ClusterSetup
@testable import Config

/// How a node gets its kubeconfig by itself.
@Suite struct JoiningTests {
    // MARK: The kubelet's file

    private static let k3s = "/var/lib/rancher/k3s/agent/kubelet.kubeconfig"
    private static let kubeadm = "/etc/kubernetes/kubelet.conf"

    /// What comes of these files, each of which leads to a token or to an error.
    private func outcome(_ files: [String: Result<String, JoiningError>]) -> Result<String, JoiningError> {
        do throws(JoiningError) {
            return .success(
                try KubeletKubeconfig.first(of: KubeletKubeconfig.places, exists: { files[$0] != nil }) {
                    file throws(JoiningError) in
                    try (files[file] ?? .failure(.noKubelet)).get()
                })
        } catch { return .failure(error) }
    }

    @Test func theFirstFileThatWorksIsTaken() {
        let broken = JoiningError.unusable(file: Self.k3s, reason: "Unauthorized")
        #expect(outcome([:]) == .failure(.noKubelet))
        #expect(outcome([Self.kubeadm: .success("a")]) == .success("a"))
        #expect(outcome([Self.k3s: .success("b"), Self.kubeadm: .success("a")]) == .success("b"))
        // k3s was here once.
        #expect(outcome([Self.k3s: .failure(broken), Self.kubeadm: .success("a")]) == .success("a"))
        #expect(outcome([Self.k3s: .failure(broken), Self.kubeadm: .failure(.notEnrolled)]) == .failure(.notEnrolled))
        #expect(outcome([Self.k3s: .failure(.notEnrolled), Self.kubeadm: .failure(broken)]) == .failure(.notEnrolled))
    }

    // MARK: What is written

    private static let path = "/etc/lbd/kubeconfig"
    private static let ours = Joining.mark + "\napiVersion: v1\n"
    private static let renewed = Joining.mark + "\napiVersion: v1\n# with another token\n"
    private static let theirs = "apiVersion: v1\n"

    // Swift 6.0.3 crashes on string interpolation inside @Test.
    static let replacements: [(String?, Result<String, JoiningError>, Bool, Joining.Step)] = [
        (nil, .success(ours), false, .write(ours)),
        (nil, .failure(.noKubelet), false, .tell("\(JoiningError.noKubelet)")),
        (ours, .success(renewed), false, .write(renewed)),
        (ours, .success(ours), false, .rest),
        // The cluster is away.
        (ours, .failure(.unusable(file: kubeadm, reason: "no answer")), false, .rest),
        (ours, .failure(.notEnrolled), true, .rest),
        (
            ours, .failure(.notEnrolled), false,
            .tell("the cluster no longer accepts /etc/lbd/kubeconfig: \(JoiningError.notEnrolled)")
        ),
        (theirs, .success(ours), true, .rest),
        (
            theirs, .success(ours), false,
            .tell(
                "/etc/lbd/kubeconfig does not work, and lbd did not create it: delete it, and lbd fetches a new one"
            )
        ),
        (theirs, .failure(.notEnrolled), false, .rest),
    ]

    @Test(arguments: replacements)
    func onlyWhatIsOursIsReplaced(
        present: String?, fetched: Result<String, JoiningError>, isAccepted: Bool, expected: Joining.Step
    ) {
        let step = Joining.step(
            at: Self.path, present: present.map { Array($0.utf8) }, fetched: fetched, isAccepted: { isAccepted })
        #expect(step == expected)
    }

    @Test func whatIsFetchedHasTheMark() throws {
        let kubelet = Credentials(server: "https://127.0.0.1:6444", certificateAuthority: .text("---CA---\n"))
        var kubeconfig = try NodeKubeconfig(kubelet, server: kubelet.server, token: "t")
        #expect(!Joining.isOurs(Array(kubeconfig.text.utf8)))
        kubeconfig.comment = Joining.mark
        let text = Array(kubeconfig.text.utf8)
        #expect(Joining.isOurs(text))
        #expect(try Kubeconfig.read(text, file: Self.path) == kubeconfig.credentials)
    }

    // MARK: The Secret

    private func secret(_ metadata: String, token: String = "dG9r") -> AccountSecret? {
        AccountSecret(Array(#"{"metadata": {\#(metadata)}, "data": {"token": "\#(token)"}}"#.utf8))
    }

    @Test func theSecretTellsWhereMetalLBIs() {
        #expect(secret("")?.token == "tok" && secret("")?.metalLB == nil)
        let place = secret(#""annotations": {"lbd.io/metallb": "balancers/mlb-memberlist"}"#)?.metalLB
        #expect(place == Credentials.MetalLBPlace(namespace: "balancers", secret: "mlb-memberlist"))
        for text in ["", "balancers", "/", "a/", "a/b/c"] {
            #expect(secret(#""annotations": {"lbd.io/metallb": "\#(text)"}"#)?.metalLB == nil)
        }
        #expect(secret("", token: "") == nil && AccountSecret([]) == nil)
    }

    // MARK: Who has joined

    @Test func aNodeHasJoinedWhileItsLeaseIsRenewed() {
        func lease(_ name: String, _ time: String) -> JSONValue {
            ["metadata": ["name": JSONValue(name)], "spec": ["renewTime": JSONValue(time)]]
        }
        let now = Date(timeIntervalSince1970: 1_782_864_000)  // 2026-07-01T00:00:00Z
        let leases = [
            lease("lbd-node-blackberry", "2026-06-30T23:59:50.123456Z"),
            lease("lbd-node-raspberry", "2026-06-30T23:50:00.000000Z"), lease("lbd-controller", "2026-07-01T00:00:00Z"),
        ]
        let all = ["raspberry", "gooseberry", "blackberry", "cranberry"].map {
            Node(metadata: ObjectMeta(key: ObjectKey(namespace: "", name: $0)), isUnreachable: $0 == "cranberry")
        }
        let nodes = JoinedNodes(nodes: all, leases: leases, now: now)
        #expect(nodes.joined == ["blackberry"] && nodes.missing == ["gooseberry", "raspberry"])
        #expect(
            nodes.text.hasPrefix(
                "1 of 4 nodes have joined; Kubernetes cannot reach cranberry; install lbd on gooseberry, raspberry, "))
        #expect(JoinedNodes(nodes: [all[2]], leases: leases, now: now).text == "1 of 1 nodes have joined")
    }
}
