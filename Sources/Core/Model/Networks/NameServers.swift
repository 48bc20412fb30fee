import KubeWatch
import Wire

/// The DNS servers that a host uses.
package struct NameServers: Hashable, Sendable {
    /// The most bytes of a resolv.conf(5) that are worth reading.
    package static let fileLimit = 65_536

    /// Their addresses; empty if they are not known.
    package var addresses: [IPAddress]

    /// The servers at these addresses.
    package init(_ addresses: [IPAddress]) { self.addresses = addresses }

    /// This host's servers, or those of systemd-resolved if it uses that. `read` returns the file at a path.
    package init(read: (String) -> [UInt8]?) {
        func servers(in path: String) -> [IPAddress] {
            String(decoding: read(path) ?? [], as: UTF8.self).split(whereSeparator: \.isNewline).compactMap { line in
                let words = line.split(whereSeparator: \.isWhitespace)
                guard words.count > 1, words[0] == "nameserver" else { return nil }
                return IPAddress(words[1].prefix { !"%#;".contains($0) })
            }
        }
        addresses = servers(in: "/etc/resolv.conf").flatMap { address in
            address == IPAddress("127.0.0.53") ? servers(in: "/run/systemd/resolve/resolv.conf") : [address]
        }
    }

    /// The Service behind each server; empty unless all are among `services`.
    package func backingServices(among services: some Collection<Service>) -> [ObjectKey] {
        let found = addresses.compactMap { address in
            services.first { $0.ports.contains(Service.Port(.udp, 53)) && $0.hasAddress(address) }?.metadata.key
        }
        return found.count == addresses.count ? Set(found).sorted() : []
    }
}

extension Service {
    /// Whether a node reaches it at `address`.
    package func hasAddress(_ address: IPAddress) -> Bool {
        ingressAddresses.contains(address) || proxying.secondClusterIP == address
            || (externalIPs + [clusterIP]).contains { IPAddress($0) == address }
    }
}
