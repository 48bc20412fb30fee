import KubeWatch
import Wire

/// The annotations by which a Service says what it wants.
enum Annotation {
    static let addresses = "loadBalancerIPs"
    static let pool = "address-pool"
    static let sharing = "allow-shared-ip"

    /// MetalLB's prefixes; the newer one wins.
    fileprivate static let prefixes = ["metallb.io/", "metallb.universe.tf/"]
    /// The annotations that are read, and the one that MetalLB writes itself.
    fileprivate static let known = [addresses, pool, sharing, "ip-allocated-from-pool"]
    /// Cilium's equivalents of `allow-shared-ip`.
    static let ciliumSharingKeys = ["lbipam.cilium.io/sharing-key", "io.cilium/lb-ipam-sharing-key"]
    /// Cilium's Services share an address only within a namespace, unless one of these names others.
    static let ciliumCrossNamespace = [
        "lbipam.cilium.io/sharing-cross-namespace", "io.cilium/lb-ipam-sharing-cross-namespace",
    ]
    /// The annotations of kube-vip, Cilium and PureLB that name addresses, in order of precedence.
    static let thirdPartyAddresses = [
        "kube-vip.io/loadbalancerIPs", "lbipam.cilium.io/ips", "io.cilium/lb-ipam-ips", "purelb.io/addresses",
    ]
}

extension Service {
    /// An annotation that is not known, as it is written, and the name that it resembles.
    struct MisspeltAnnotation: Hashable {
        var written: String
        var meant: String
    }

    /// The annotation `name` under either of MetalLB's prefixes; the newer one, `metallb.io/`, wins. nil where unset or
    /// blank.
    func metalLBAnnotation(_ name: String) -> String? {
        Annotation.prefixes.lazy.compactMap { text(ofAnnotation: $0 + name) }.first
    }

    /// Whether the Service requests specific addresses in one of MetalLB's ways.
    var requestsSpecificAddress: Bool { loadBalancerIP != nil || metalLBAnnotation(Annotation.addresses) != nil }

    /// The value of the annotation `key` without white space around it; nil where unset or blank.
    func text(ofAnnotation key: String) -> String? { annotations[key].flatMap(Self.trimmedOrNilIfBlank) }

    /// The annotations that begin like MetalLB's and whose name is not known but resembles a known one, ascending.
    var misspeltAnnotations: [MisspeltAnnotation] {
        annotations.keys.filter { $0 != Self.poolAnnotation && $0.hasPrefix("metallb") }.sorted().compactMap { key in
            let name = key.drop { $0 != "/" }.dropFirst()
            let isRead = Annotation.prefixes.contains { prefix in Annotation.known.contains { key == prefix + $0 } }
            guard !isRead, let meant = Spelling.nearest(to: String(name), among: Annotation.known) else { return nil }
            return MisspeltAnnotation(written: key, meant: meant)
        }
    }

    /// The families of the Service's addresses, those of its cluster addresses, the primary one first.
    var families: [AddressFamily] {
        let named = ipFamilies.prefix(2).compactMap(AddressFamily.init(rawValue:))
        guard let first = named.first else { return [IPAddress(clusterIP)?.family ?? .ipv4] }
        return named.last == first ? [first] : named
    }
}
