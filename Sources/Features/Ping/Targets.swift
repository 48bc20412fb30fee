import Wire

/// For each family, the address of this node that receives the echo requests.
///
/// The kernel's own choice is only the fallback. It finds none on an interface without an address, such as that of a
/// Calico pod, and for IPv6 it takes the newest, which may be one that lbd has placed and will remove.
struct Targets: Hashable, Sendable {
    /// These are valid on one interface only.
    private static let linkLocal = ["169.254.0.0/16", "fe80::/10"].compactMap { Prefix($0) }

    private var addresses: [AddressFamily: IPAddress]

    /// Chooses among the addresses of this node's interfaces.
    init(among networks: [Prefix]) {
        let usable = networks.map(\.address).filter { address in !Self.linkLocal.contains { $0.contains(address) } }
        addresses = Dictionary(usable.map { ($0.family, $0) }) { min($0, $1) }
    }

    subscript(family: AddressFamily) -> IPAddress? { addresses[family] }
}
