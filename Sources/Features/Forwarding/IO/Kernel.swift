internal import Glibc
import NetLink
import Netfilter
import System
import Wire

/// Reads and changes the kernel's state.
enum Kernel {
    /// Addresses that only a default route leads to: of RFC 1112's class E, and of RFC 3849.
    private static let nowhere: [AddressFamily: IPAddress] = [
        .ipv4: .v4(IPv4Address(rawValue: 0xF000_0001)), .ipv6: .v6(IPv6Address(high: 0x2001_0DB8_0000_0000, low: 1)),
    ]

    /// Whether kube-proxy is in IPVS mode, which translates packets where the `Observer` does not see it.
    static var usesIPVS: Bool { File.exists("/proc/sys/net/ipv4/conf/kube-ipvs0") }

    /// Takes a reading, which waits for nothing. `uplinks` are the interfaces on which the clients of each family come
    /// in; nil stands for that of the default route.
    static func read(
        _ targets: Targets, nodeName: String, uplinks: [AddressFamily: Set<UInt32?>], _ tables: NFTables?
    ) throws(Errno) -> Reading {
        var reading = Reading()
        guard !uplinks.isEmpty else { return reading }
        let pods = Set(targets.samples.values).union([targets.ownPod].compactMap { $0 })
        let hops = try Routes.nextHops(to: pods.union(uplinks.keys.compactMap { nowhere[$0] }))
        var own: Reading.Switch?
        var far: Reading.Switch?
        for family in [AddressFamily.ipv4, .ipv6] {
            guard let near = uplinks[family] else { continue }
            let defaultHop = nowhere[family].flatMap { hops[$0] }
            if let pod = targets.ownPod, pod.family == family {
                reading.hasOwnPodRoute = hops[pod] != nil && hops[pod] != defaultHop
            }
            var interfaces = Set(near.compactMap { $0 ?? defaultHop?.interfaceIndex })
            var toOtherNodes: Set<UInt32> = []
            for (path, pod) in targets.samples where path.family == family {
                guard let hop = hops[pod], hop != defaultHop else { continue }
                reading.routes[path] = hop
                // The replies come in there.
                if path.node == nodeName {
                    interfaces.insert(hop.interfaceIndex)
                } else {
                    toOtherNodes.insert(hop.interfaceIndex)
                }
            }
            own = own ?? switchedOff(family, on: interfaces.sorted())
            far = far ?? switchedOff(family, on: toOtherNodes.subtracting(interfaces).sorted())
            if let tables { read(tables, family, into: &reading) }
        }
        far?.sparesOwnPods = true
        reading.switchedOff = own ?? far
        return reading
    }

    private static func read(_ tables: NFTables, _ family: AddressFamily, into reading: inout Reading) {
        func addresses(_ record: Observer.Record) -> [IPAddress]? {
            try? tables.addresses(inSet: record.rawValue, table: Observer.tableName, family)
        }
        reading.hasRules[family] = try? tables.hasKubeProxyRules(family)
        reading.stuck.formUnion(addresses(.stuck) ?? [])
        guard let asked = addresses(.asked), !asked.isEmpty, let opened = addresses(.opened),
            let passed = addresses(.passed), let answered = addresses(.answered)
        else { return }
        reading.asked.formUnion(asked)
        reading.opened.formUnion(opened)
        reading.passed.formUnion(passed)
        reading.answered.formUnion(answered)
    }

    /// For IPv4, the setting of the incoming interface decides. For IPv6, the setting `all` does, unless the interface
    /// has `force_forwarding`.
    private static func switchedOff(_ family: AddressFamily, on interfaces: [UInt32]) -> Reading.Switch? {
        let names = interfaces.lazy.compactMap(name(of:))
        guard family == .ipv4 else {
            guard isOn("net/ipv6/conf/all/forwarding") == false,
                names.contains(where: { isOn("net/ipv6/conf/\($0)/force_forwarding") != true })
            else { return nil }
            return Reading.Switch(key: "net.ipv6.conf.all.forwarding")
        }
        guard let name = names.first(where: { isOn("net/ipv4/conf/\($0)/forwarding") == false }) else { return nil }
        guard isOn("net/ipv4/ip_forward") == true else { return Reading.Switch(key: "net.ipv4.ip_forward") }
        // sysctl(8) takes a slash for a dot in the interface's name.
        let part = name.split(separator: ".").joined(separator: "/")
        return Reading.Switch(key: "net.ipv4.conf.\(part).forwarding", interface: name)
    }

    private static func isOn(_ key: String) -> Bool? {
        let descriptor = open("/proc/sys/\(key)", O_RDONLY | O_CLOEXEC)
        guard descriptor >= 0 else { return nil }
        defer { close(descriptor) }
        var digit: UInt8 = 0
        return Glibc.read(descriptor, &digit, 1) == 1 ? digit != UInt8(ascii: "0") : nil
    }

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
