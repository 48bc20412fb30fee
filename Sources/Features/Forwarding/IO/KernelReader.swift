internal import Glibc
import NetLink
import Netfilter
import System
import Wire

/// Reads the routes, settings and nftables sets that show whether this node forwards. It keeps its socket and files
/// open, because opening them takes longer than reading them.
final class KernelReader {
    /// Addresses that only a default route leads to: of RFC 1112's class E, and of RFC 3849.
    private static let nowhere: [AddressFamily: IPAddress] = [
        .ipv4: .v4(IPv4Address(rawValue: 0xF000_0001)), .ipv6: .v6(IPv6Address(high: 0x2001_0DB8_0000_0000, low: 1)),
    ]

    private var routes: RouteReader?
    /// Each interface's `forwarding` for IPv4, by its index.
    private var forwardingFiles: [UInt32: SettingFile] = [:]

    /// Takes a reading, which waits for nothing. `uplinks` are the interfaces on which the clients of each family come
    /// in; nil stands for that of the default route.
    func read(
        _ targets: Targets, nodeName: String, uplinks: [AddressFamily: Set<UInt32?>], _ tables: NFTables?
    ) throws(Errno) -> Reading {
        var reading = Reading()
        guard !uplinks.isEmpty else { return reading }
        let pods = Set(targets.samples.values).union([targets.ownPod].compactMap { $0 })
        let hops = try nextHops(to: pods.union(uplinks.keys.compactMap { Self.nowhere[$0] }))
        var own: Reading.Switch?
        var far: Reading.Switch?
        for family in [AddressFamily.ipv4, .ipv6] {
            guard let near = uplinks[family] else { continue }
            let defaultHop = Self.nowhere[family].flatMap { hops[$0] }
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

    private func nextHops(to destinations: Set<IPAddress>) throws(Errno) -> [IPAddress: NextHop] {
        let reader = if let routes { routes } else { try RouteReader() }
        routes = nil
        let hops = try reader.nextHops(to: destinations)
        routes = reader
        return hops
    }

    private func read(_ tables: NFTables, _ family: AddressFamily, into reading: inout Reading) {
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
    private func switchedOff(_ family: AddressFamily, on interfaces: [UInt32]) -> Reading.Switch? {
        guard family == .ipv4 else {
            let names = interfaces.lazy.compactMap(Kernel.name)
            guard isOn("net/ipv6/conf/all/forwarding") == false,
                names.contains(where: { isOn("net/ipv6/conf/\($0)/force_forwarding") != true })
            else { return nil }
            return Reading.Switch(key: "net.ipv6.conf.all.forwarding")
        }
        guard let name = interfaces.first(where: { forwardsIPv4(from: $0) == false }).flatMap(Kernel.name) else {
            return nil
        }
        guard isOn("net/ipv4/ip_forward") == true else { return Reading.Switch(key: "net.ipv4.ip_forward") }
        // sysctl(8) takes a slash for a dot in the interface's name.
        let part = name.split(separator: ".").joined(separator: "/")
        return Reading.Switch(key: "net.ipv4.conf.\(part).forwarding", interface: name)
    }

    /// The file of an interface that was renamed or deleted can no longer be read.
    private func forwardsIPv4(from index: UInt32) -> Bool? {
        if let isOn = forwardingFiles[index]?.isOn { return isOn }
        // The interfaces of pods come and go.
        forwardingFiles = forwardingFiles.filter { $0.value.isOn != nil }
        forwardingFiles[index] = Kernel.name(of: index).flatMap { SettingFile("net/ipv4/conf/\($0)/forwarding") }
        return forwardingFiles[index]?.isOn
    }

    private func isOn(_ key: String) -> Bool? { SettingFile(key)?.isOn }
}

/// An open file below /proc/sys.
private final class SettingFile {
    private let descriptor: FileDescriptor

    init?(_ key: String) {
        let opened = open("/proc/sys/\(key)", O_RDONLY | O_CLOEXEC)
        guard opened >= 0 else { return nil }
        descriptor = FileDescriptor(owning: opened)
    }

    /// Whether the setting is other than 0 now; nil if it cannot be read.
    var isOn: Bool? {
        var digit: UInt8 = 0
        return pread(descriptor.rawValue, &digit, 1, 0) == 1 ? digit != UInt8(ascii: "0") : nil
    }
}
