/// An HTTP URL on the gateway. The host that the router names is dropped.
struct Location: Equatable {
    private static let (scheme, lengthLimit) = ("http://", 512)

    var port: UInt16
    /// Begins with a slash.
    var path: String
}

extension Location {
    /// nil unless `url` is absolute or there is a `base`.
    init?(_ url: some StringProtocol, base: Location? = nil) {
        guard url.utf8.count <= Self.lengthLimit, url.utf8.allSatisfy({ 0x21...0x7E ~= $0 }) else { return nil }
        guard url.lowercased().hasPrefix(Self.scheme) else {
            guard let base, !url.isEmpty, let slash = base.path.lastIndex(of: "/") else { return nil }
            self.init(port: base.port, path: url.first == "/" ? String(url) : "\(base.path[...slash])\(url)")
            return
        }
        let rest = String(url).dropFirst(Self.scheme.count)
        let authority = rest.prefix { $0 != "/" }
        let colon = authority.last == "]" ? nil : authority.lastIndex(of: ":")
        guard let port = UInt16(colon.map { authority[$0...].dropFirst() } ?? "80"), port > 0 else { return nil }
        self.init(port: port, path: "/" + rest[authority.endIndex...].dropFirst())
    }
}
