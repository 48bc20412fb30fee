/// Finds the hosts and paths in a rule of Traefik 2 or 3, such as ``Host(`a.lan`) && PathPrefix(`/b`)``.
struct TraefikRule {
    /// One way to match the rule. nil stands for any.
    struct Match: Hashable {
        var host: String?
        var path: String?
        /// Whether the rule has a list of values, as in ``Host(`a`, `b`)``, or a matcher that only Traefik 2 knows.
        var hasOldSyntax = false
    }

    private static let (lengthLimit, depthLimit, matchLimit) = (4_096, 16, 32)

    private var rest: ArraySlice<UInt8>
    private var hasOldSyntax = false

    /// The matches of `rule`; none if it is malformed. Conditions on anything else, and negated ones, count as met.
    static func matches(of rule: String) -> [Match] {
        guard rule.utf8.count <= lengthLimit else { return [] }
        var parser = TraefikRule(rest: ArraySlice(rule.utf8))
        guard let matches = parser.alternatives(depth: 0), parser.rest.isEmpty else { return [] }
        return matches.map { Match(host: $0.host, path: $0.path, hasOldSyntax: parser.hasOldSyntax) }
    }

    private mutating func alternatives(depth: Int) -> [Match]? {
        var any: [Match] = []
        repeat {
            var all = [Match()]
            repeat {
                guard let next = term(depth: depth) else { return nil }
                let pairs = all.lazy.flatMap { one in
                    next.map { Match(host: one.host ?? $0.host, path: one.path ?? $0.path) }
                }
                all = Array(pairs.prefix(Self.matchLimit))
            } while consume("&&")
            any += all.prefix(Self.matchLimit - any.count)
        } while consume("||")
        return any
    }

    private mutating func term(depth: Int) -> [Match]? {
        guard depth < Self.depthLimit else { return nil }
        if consume("!") { return term(depth: depth + 1).map { _ in [Match()] } }
        if consume("(") {
            let inner = alternatives(depth: depth + 1)
            return consume(")") ? inner : nil
        }
        let name = consume { Character(Unicode.Scalar($0)).isLetter }
        guard consume("(") else { return nil }
        var values: [String] = []
        repeat {
            guard let quote = ["`", "\""].first(where: { consume($0) }) else { return nil }
            values.append(consume { $0 != quote.utf8.first })
            guard consume(quote) else { return nil }
        } while consume(",")
        guard consume(")") else { return nil }
        let matcher = name.lowercased()
        let isList = values.count > 1 && !["header", "headerregexp", "query", "queryregexp"].contains(matcher)
        if isList || matcher == "hostheader" { hasOldSyntax = true }
        return switch matcher {
        case "host", "hostheader": values.filter(Self.isHost).map { Match(host: $0.lowercased()) }
        case "hostregexp": []
        case "path", "pathprefix", "pathregexp": values.map { Match(path: String($0.drop { $0 == "^" })) }
        default: [Match()]
        }
    }

    /// The API server does not validate a rule, and a host becomes part of a URL.
    private static func isHost(_ text: String) -> Bool {
        (1...253).contains(text.utf8.count)
            && text.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "-._*".contains($0)) }
    }

    /// Skips white space, and then `token` if it is next.
    private mutating func consume(_ token: String) -> Bool {
        rest = rest.drop { $0 <= UInt8(ascii: " ") }
        guard rest.starts(with: token.utf8) else { return false }
        rest = rest.dropFirst(token.utf8.count)
        return true
    }

    private mutating func consume(while matches: (UInt8) -> Bool) -> String {
        let bytes = rest.prefix(while: matches)
        rest = rest.dropFirst(bytes.count)
        return String(decoding: bytes, as: UTF8.self)
    }
}
