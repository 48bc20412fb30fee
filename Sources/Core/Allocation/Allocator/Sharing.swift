import KubeWatch

/// A Service's settings for sharing its address (MetalLB's annotation `allow-shared-ip`, or Cilium's).
struct Sharing: Hashable {
    /// The annotation's value, with the namespace before Cilium's; empty for a Service that shares with nobody.
    var key: String
    /// The ports that the Service listens on; no two sharers may have one in common.
    var ports: [Service.Port]
    /// Which backends must be the same: the selector where traffic stays on the node, else empty. Two Services with
    /// different backends and externalTrafficPolicy Local would need two nodes to announce the address.
    var backend: String
    /// An unknown annotation that is probably a misspelling of this one.
    var misspelt: String?

    init(_ service: Service) {
        key = service.metalLBAnnotation(Annotation.sharing) ?? Self.ciliumSharingKey(of: service) ?? ""
        ports = service.ports
        backend =
            service.isTrafficLocal
            ? service.selector.sorted { $0.key < $1.key }.map { "\($0.key)=\($0.value)" }.joined(separator: ",") : ""
        if key.isEmpty { misspelt = service.misspeltAnnotations.first { $0.meant == Annotation.sharing }?.written }
    }

    /// The key that Cilium's annotations give; nil if there is none.
    private static func ciliumSharingKey(of service: Service) -> String? {
        let key = Annotation.ciliumSharingKeys.lazy.compactMap { service.text(ofAnnotation: $0) }.first
        let isOpen = Annotation.ciliumCrossNamespace.contains { service.text(ofAnnotation: $0) != nil }
        return key.map { isOpen ? $0 : "\(service.metadata.key.namespace)/\($0)" }
    }

    /// Whether both may have one address.
    func isCompatible(with other: Sharing) -> Bool { conflict(with: other) == nil }

    /// Why the two may not have one address; nil if they may. `self` belongs to the Service that requests it.
    func conflict(with other: Sharing) -> Conflict? {
        if key.isEmpty || other.key.isEmpty {
            return .keyMissing(mine: key, theirs: other.key, misspelt: misspelt ?? other.misspelt)
        }
        guard key == other.key else { return .otherKey(mine: key, theirs: other.key) }
        guard backend == other.backend else { return .otherBackend }
        let taken = Set(ports).intersection(other.ports).min()
        return taken.map(Conflict.port)
    }

    /// Why two Services may not have one address.
    enum Conflict: Hashable {
        /// One of them does not share, or neither does: its key is empty.
        case keyMissing(mine: String, theirs: String, misspelt: String?)
        case otherKey(mine: String, theirs: String)
        case port(Service.Port)
        /// One of them keeps traffic on the node, and they have different selectors.
        case otherBackend

        /// What would have to be different; nil if nothing says that the two were meant to share.
        var advice: String? {
            switch self {
            case .keyMissing(_, _, misspelt: let misspelt?):
                "the annotation \"\(misspelt)\" is not known; it should be allow-shared-ip"
            case .keyMissing(mine: "", theirs: "", misspelt: nil): nil
            case .keyMissing(mine: "", theirs: let key, misspelt: nil):
                "to share it, this Service needs the annotation metallb.io/allow-shared-ip: \(key) too"
            case .keyMissing(mine: let key, theirs: _, misspelt: nil):
                "to share it, that Service needs the annotation metallb.io/allow-shared-ip: \(key) too"
            case .otherKey(mine: let mine, theirs: let theirs):
                "the annotation allow-shared-ip is \"\(mine)\" on this Service but \"\(theirs)\" on that one"
            case .port(let port): "both use port \(port.number)/\(port.transportProtocol.rawValue)"
            case .otherBackend: "if one has externalTrafficPolicy Local, both need that policy and the same selector"
            }
        }
    }
}
