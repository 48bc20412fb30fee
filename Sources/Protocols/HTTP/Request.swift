public import Wire

/// What a client asks for.
public struct Request: Hashable, Sendable {
    /// Such as `GET`.
    public var method: String
    /// The path, decoded, without a query.
    public var path: String
    /// The header `Host` as it came; nil if there is none.
    public var host: String?
    /// The header `If-None-Match` as it came; nil if there is none.
    public var knownTag: String?
    /// The client's address.
    public var client: IPAddress

    /// The host of `host` without its port and final dot, in small letters; nil if it is missing or malformed.
    public var hostName: String? {
        guard let host, !host.isEmpty else { return nil }
        if host.first == "[" {
            guard let end = host.firstIndex(of: "]") else { return nil }
            return String(host[host.index(after: host.startIndex)..<end]).lowercased()
        }
        let name = host.prefix { $0 != ":" }
        return name.dropLast(name.last == "." ? 1 : 0).lowercased()
    }
}
