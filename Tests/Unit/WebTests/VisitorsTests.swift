import Testing
import Wire

@testable import HTTP
@testable import Web

/// Which requests the page's server answers.
@Suite struct VisitorsTests {
    private static let visitors = Visitors(
        networks: ["192.168.1.11/24", "10.42.0.0/16", "fd00::11/64"].compactMap { Prefix($0) },
        addresses: Set(["192.168.1.11", "192.168.1.240", "fd00::11"].compactMap { IPAddress($0) }),
        names: HostNames.names(["pi1"], domains: ["fritz.box"]))

    private func judge(
        _ path: String = "/", from client: String = "192.168.1.50", host: String? = "192.168.1.11:7472",
        method: String = "GET", by visitors: Visitors = visitors
    ) -> Visitors.Verdict {
        guard let client = IPAddress(client) else { return .refused(0, "") }
        return visitors.verdict(for: Request(method: method, path: path, host: host, client: client))
    }

    private func status(_ verdict: Visitors.Verdict) -> Int {
        if case .refused(let status, _) = verdict { status } else { 200 }
    }

    @Test(arguments: ["192.168.1.50", "10.42.3.7", "fd00::50", "127.0.0.1", "::1", "fe80::1"])
    func neighboursAndPodsAreAnswered(client: String) { #expect(status(judge(from: client)) == 200) }

    @Test(arguments: ["192.168.2.50", "203.0.113.7", "2001:db8::1", "10.43.0.1"])
    func othersAreNot(client: String) {
        #expect(status(judge(from: client)) == 403)
        var open = Self.visitors
        open.networks = nil
        #expect(judge(from: client, by: open) == .page(usesNames: false))
    }

    /// A page on the internet may have its own name lead to this host.
    @Test(arguments: [
        ("pi1", 200), ("PI1:7472", 200), ("pi1.local", 200), ("pi1.fritz.box:80", 200), ("localhost:7472", 200),
        ("[fd00::11]:7472", 200), ("192.168.1.240", 200), ("127.0.0.1:7472", 200),
        ("pi1.example.org", 421), ("example.org", 421), ("192.168.1.12", 421), ("[fd00::12]", 421), ("", 421),
        ("[fd00::11", 421), ("pi1-2.local:7472", 200), ("pi1.local.example.org", 421),
        ("pi1.local.", 200), ("pi1.local.:7472", 200), ("localhost.", 200), ("example.org.", 421), (".", 421),
    ])
    func theHostMustBeThisOne(host: String, expected: Int) { #expect(status(judge(host: host)) == expected) }

    @Test func aRequestWithoutAHostIsRefused() { #expect(status(judge(host: nil)) == 421) }

    @Test func nothingCanBeChanged() {
        for method in ["POST", "PUT", "DELETE", "OPTIONS", "get"] { #expect(status(judge(method: method)) == 405) }
        #expect(judge("/metrics", method: "HEAD") == .metrics)
        #expect(judge("/status.json") == .status)
        #expect(status(judge("/etc/passwd")) == 404)
    }

    @Test func theResolversDomainsCount() {
        let text = "# comment\nnameserver 192.168.1.1\nsearch fritz.box Home.ARPA\ndomain lan\noptions ndots:1\n"
        #expect(HostNames.domains(in: text) == ["fritz.box", "home.arpa", "lan"])
        let names = HostNames.names(["Pi1", ""], domains: ["attic"])
        #expect(names.isSuperset(of: ["pi1", "pi1.attic", "pi1.local", "pi1.fritz.box", "pi1.lan", "pi1.home.arpa"]))
        #expect(names.allSatisfy { $0.hasPrefix("pi1") })
    }
}
