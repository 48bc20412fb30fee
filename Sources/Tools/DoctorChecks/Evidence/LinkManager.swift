import Config
import KubeWatch
import Model
import NetLink
import System
import Wire

/// A program that removes an interface's addresses when the link is lost.
enum LinkManager: Hashable {
    /// `network` is the name of the interface's .network file.
    case networkd(network: String)
    case networkManager

    /// The program that does so for the interface `index`; nil if none does, or it has a setting that delays it.
    static func read(of index: UInt32) -> LinkManager? {
        if let path = value(of: "NETWORK_FILE", in: KernelSettings.text("/run/systemd/netif/links/\(index)")),
            let network = path.split(separator: "/").last
        {
            let folder = "/etc/systemd/network/\(network).d"
            let dropIns = ((try? Folder.names(in: folder)) ?? []).filter { $0.hasSuffix(".conf") }.sorted()
            let text = ([path] + dropIns.map { "\(folder)/\($0)" }).compactMap(KernelSettings.text)
            let isSet = has(["IgnoreCarrierLoss", "ConfigureWithoutCarrier"], in: text.joined(separator: "\n"))
            return isSet ? nil : .networkd(network: String(network))
        }
        guard value(of: "managed", in: KernelSettings.text("/run/NetworkManager/devices/\(index)")) == "true",
            let text = Firewall.output(of: "NetworkManager --print-config")
        else { return nil }
        return has(["carrier-wait-timeout", "ignore-carrier"], in: text) ? nil : .networkManager
    }

    /// The interfaces by which the pods of LoadBalancer Services are reached. With an overlay, that is its device.
    static func podInterfaces(in routing: Routing) -> Set<UInt32> {
        let pods = routing.services.filter(\.value.isLoadBalancer).keys.flatMap(routing.slices.endpoints)
        let hops = try? Routes.nextHops(to: Set(pods.compactMap { IPAddress($0.address ?? "") }))
        return Set((hops ?? [:]).values.map(\.interfaceIndex))
    }

    /// Whether one of the `keys` is set, and not switched off.
    static func has(_ keys: [String], in text: String) -> Bool {
        keys.compactMap { value(of: $0, in: text) }.contains { !["no", "false", "off", "0"].contains($0) }
    }

    /// The last value of `key` among lines of `KEY=VALUE`.
    private static func value(of key: String, in text: String?) -> String? {
        let lines = (text ?? "").split(whereSeparator: \.isNewline).map { $0.filter { !$0.isWhitespace } }
        return lines.last { $0.hasPrefix("\(key)=") }.map { String($0.dropFirst(key.count + 1)) }
    }
}
