internal import Glibc
import NetLink
import System
import Wire

/// Looks up interfaces, and reads and deletes tracked connections.
enum Kernel {
    /// Whether kube-proxy is in IPVS mode, which translates packets where the `Observer` does not see it.
    static var usesIPVS: Bool { File.exists("/proc/sys/net/ipv4/conf/kube-ipvs0") }

    /// The name of an interface.
    static func name(of index: UInt32) -> String? {
        var name = [CChar](repeating: 0, count: Int(IF_NAMESIZE))
        guard if_indextoname(index, &name) != nil else { return nil }
        return String(decoding: name.prefix { $0 != 0 }.map(UInt8.init(bitPattern:)), as: UTF8.self)
    }

    /// Whether this host's TCP connection from `source` has been translated to another address than `clusterIP`; nil if
    /// conntrack does not know it. This may take long.
    static func isTranslated(from source: SocketAddress, to clusterIP: SocketAddress) -> Bool? {
        let flows = try? Conntrack.flows { $0.transport == 6 && $0.client == source && $0.destination == clusterIP }
        return flows?.first.map { $0.server != clusterIP }
    }

    /// Carries out `Directive.deleteUntranslated`, which may take long.
    ///
    /// NAT is decided by a flow's first packet. If that came before kube-proxy's rule, the entry stays without a
    /// translation for as long as the client keeps sending. kube-proxy deletes entries only when endpoints change.
    static func deleteUntranslated(to addresses: Set<IPAddress>) {
        let flows = try? Conntrack.flows {
            !$0.isAnswered && $0.server == $0.destination && addresses.contains($0.destination.address)
        }
        try? Conntrack.delete(flows ?? [])
    }
}
