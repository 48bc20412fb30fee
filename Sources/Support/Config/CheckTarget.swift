import Wire

/// What the check of a `hostAddresses` entry asks. It is always a program on this host.
package enum CheckTarget: Hashable, Sendable {
    /// Whether the API server of Kubernetes lives.
    case kubernetes
    /// Whether connections are accepted at this address.
    case tcp(SocketAddress)
    /// The page `path` of the server at `address`; `scheme` is `http` or `https`.
    case http(scheme: String, SocketAddress, path: String)

    /// What to write, for messages.
    static let forms =
        "kubernetes, none, tcp://127.0.0.1:PORT, http://127.0.0.1/PATH or https://127.0.0.1/PATH"

    /// Reads the value of `check`; nil if it is something else. Names are not resolved, but for `localhost`.
    init?(_ text: String) {
        guard text != "kubernetes" else {
            self = .kubernetes
            return
        }
        let parts = text.split(separator: "://", maxSplits: 1, omittingEmptySubsequences: false)
        guard parts.count == 2, parts[1].utf8.allSatisfy({ $0 > 0x20 && $0 < 0x7F }) else { return nil }
        let slash = parts[1].firstIndex(of: "/") ?? parts[1].endIndex
        let path = String(parts[1][slash...])
        var place = String(parts[1][..<slash])
        if place == "localhost" || place.hasPrefix("localhost:") {
            place.replaceSubrange(..<"localhost".endIndex, with: "127.0.0.1")
        }
        let scheme = parts[0].lowercased()
        switch scheme {
        case "tcp":
            guard path.isEmpty || path == "/", let address = SocketAddress(place), address.port != 0 else { return nil }
            self = .tcp(address)
        case "http", "https":
            guard let address = SocketAddress(place, defaultPort: scheme == "http" ? 80 : 443), address.port != 0 else {
                return nil
            }
            self = .http(scheme: scheme, address, path: path.isEmpty ? "/" : path)
        default: return nil
        }
    }

    /// The address that is asked; nil for the loopback interface.
    package var host: IPAddress? {
        switch self {
        case .kubernetes: nil
        case .tcp(let address), .http(_, let address, _): address.address.isLoopback ? nil : address.address
        }
    }
}
