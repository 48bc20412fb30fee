import Config
import Model
import NetLink

/// Reads the evidence for `KernelCheck` from /proc.
enum KernelFacts {
    /// How many lines /proc/net/ip_vs has before the first balanced address.
    private static let headLines = 3

    /// The kernel's settings for `links`, the interfaces on which the node answers, and what else matters about all
    /// `interfaces` and the pools. `hasCluster` says whether Services may have Pods here.
    static func gather(
        _ links: [Link], all interfaces: [Interface], pools: [Pool], hasCluster: Bool
    ) -> KernelCheck.Evidence {
        var evidence = KernelCheck.Evidence(interfaces: [])
        for link in links {
            if let settings = KernelSettings.read(of: link.interface.name) {
                evidence.interfaces.append(settings)
            } else {
                evidence.unread.append(link.interface.name)
            }
        }
        evidence.hasServiceInterface = interfaces.contains { $0.name == KernelSettings.serviceInterface }
        evidence.usesIPVS = KernelSettings.text("/proc/net/ip_vs")?.split(separator: "\n").count ?? 0 > headLines
        evidence.forwards = KernelSettings.number("net/ipv4/ip_forward").map { $0 != 0 }
        evidence.dropsForwarded = hasCluster && ForwardChain.isClosed == true
        evidence.needsIPv6 = pools.contains { $0.ranges.contains { $0.family == .ipv6 } }
        evidence.answersAnywhere = links.contains(where: \.isNamed)
        return evidence
    }
}
