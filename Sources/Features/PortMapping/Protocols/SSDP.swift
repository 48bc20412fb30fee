import Wire

/// The search for a UPnP gateway: UPnP Device Architecture, section 1.3.
enum SSDP {
    static let port: UInt16 = 1_900

    private static let deviceType = "urn:schemas-upnp-org:device:InternetGatewayDevice:"

    /// 239.255.255.250 or ff02::c.
    static func group(_ family: AddressFamily) -> IPAddress {
        IPAddress(family, rawValue: family == .ipv4 ? 0xEFFF_FFFA : 0xFF02 << 112 | 0xC)
    }

    /// One for each version, since not every device of version 2 answers for version 1.
    static func requests(to destination: SocketAddress) -> [[UInt8]] {
        [2, 1].map { version in
            let lines = [
                "M-SEARCH * HTTP/1.1", "HOST: \(destination)", "MAN: \"ssdp:discover\"", "MX: 1",
                "ST: \(deviceType)\(version)", "", "",
            ]
            return Array(lines.joined(separator: "\r\n").utf8)
        }
    }

    /// Where the description is; nil unless this is a gateway's reply.
    static func location(in reply: [UInt8]) -> Location? {
        let lines = String(decoding: reply, as: UTF8.self).split(whereSeparator: \.isNewline)
        func header(_ name: String) -> Substring? {
            lines.first { $0.lowercased().hasPrefix(name) }?.dropFirst(name.count).trimmed
        }
        guard lines.first?.split(separator: " ").dropFirst().first == "200",
            header("st:")?.hasPrefix(deviceType) == true
        else { return nil }
        return header("location:").flatMap { Location($0) }
    }
}
