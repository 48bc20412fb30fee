/// A port of a Service that a browser can open.
public struct WebPort: Hashable, Sendable {
    /// Why a port counts as one for browsers, the best reason first.
    private enum Evidence: Comparable {
        case annotation, wholeName, partOfName, number
    }

    /// The annotation that chooses the port: its name or number, optionally after `http:` or `https:`.
    public static let annotation = "lbd.io/web-port"

    /// The ports that people's web applications have when they say nothing else, and whether they speak TLS.
    private static let usual: [UInt16: Bool] = [
        80: false, 3000: false, 8000: false, 8080: false, 8096: false, 8123: false, 443: true, 8443: true,
    ]
    private static let secureWords: Set<Substring> = ["https", "websecure"]
    private static let webWords = secureWords.union(["http", "web", "webui", "ui", "gui", "dashboard"])
    /// Such ports may speak HTTP, but to programs.
    private static let machineWords: Set<Substring> = [
        "metrics", "health", "healthz", "webhook", "grpc", "mqtt", "ws", "wss", "websocket", "websockets", "inform",
    ]

    /// spec.ports[].port.
    public var number: UInt16
    /// Whether it speaks HTTPS.
    public var isSecure: Bool
    private var evidence = Evidence.annotation

    /// The TCP port `number`, if it has pages for people: by its `appProtocol` and `name`, else by its number.
    public init?(_ number: UInt16, name: String? = nil, appProtocol: String? = nil) {
        // kubernetes.io/ws and kubernetes.io/h2c only tell a proxy how to connect.
        let declared = Self.words(appProtocol?.hasPrefix("kubernetes.io/") == true ? nil : appProtocol)
        let words = declared.union(Self.words(name))
        guard words.isDisjoint(with: Self.machineWords), declared.isEmpty || !declared.isDisjoint(with: Self.webWords)
        else { return nil }
        evidence =
            words.isDisjoint(with: Self.webWords)
            ? .number : words.isSubset(of: Self.webWords) ? .wholeName : .partOfName
        guard evidence != .number || Self.usual[number] != nil else { return nil }
        self.number = number
        isSecure =
            !(declared.isEmpty ? words : declared).isDisjoint(with: Self.secureWords) || Self.usual[number] == true
    }

    /// The port that the value of `annotation` chooses; nil if it is none of the TCP `ports`. Without `ports`, any
    /// number is valid.
    public init?(chosen text: String, among ports: [Proxying.Port]?) {
        let parts = text.prefix(100).lowercased().filter { !$0.isWhitespace }.split(separator: ":")
        let scheme = parts.dropLast().joined(separator: ":")
        guard let wanted = parts.last, ["", "http", "https"].contains(scheme) else { return nil }
        let found = ports?.first {
            $0.port.transportProtocol == .tcp && ($0.name == wanted || $0.port.number == UInt16(wanted))
        }
        guard let number = ports == nil ? UInt16(wanted) : found?.port.number, number > 0 else { return nil }
        self.number = number
        isSecure = scheme.isEmpty ? WebPort(number, name: found?.name)?.isSecure == true : scheme == "https"
    }

    /// The one of `ports` that people most likely want. Plain HTTP wins a tie, since no certificate is valid for an
    /// address at home.
    static func best(of ports: [WebPort]) -> WebPort? {
        ports.min { ($0.evidence, $0.isSecure ? 1 : 0) < ($1.evidence, $1.isSecure ? 1 : 0) }
    }

    private static func words(_ text: String?) -> Set<Substring> {
        Set((text ?? "").lowercased().split { $0 == "-" || $0 == "/" })
    }

    /// The URL of this port at `host`: a name, or an address as URLs have it.
    public func url(at host: String) -> String {
        "\(isSecure ? "https" : "http")://\(host)\(number == (isSecure ? 443 : 80) ? "" : ":\(number)")/"
    }
}
