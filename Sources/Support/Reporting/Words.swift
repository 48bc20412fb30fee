/// Small parts of English sentences.
package enum Words {
    /// `a, b and c`, without repeats. Beyond `limit` names it counts them, together with `more` that have no name.
    package static func list(_ names: [String], limit: Int = 12, more: Int = 0) -> String {
        let all: [String] = distinct(names)
        let rest: Int = max(0, all.count - limit) + more
        let parts: [String] = all.prefix(limit) + (rest > 0 ? ["\(rest) more"] : [])
        guard let last = parts.last, parts.count > 1 else { return parts.joined() }
        return "\(parts.dropLast().joined(separator: ", ")) and \(last)"
    }

    /// `a is`, `a and b are`, or for more than three `4 apps are`. `count` includes those without a name.
    package static func appsAre(_ names: [String], count: Int? = nil) -> String {
        let count: Int = count ?? names.count
        return count > 3 ? "\(count) apps are" : "\(list(names)) \(count == 1 ? "is" : "are")"
    }

    /// `names` in their order, each once.
    package static func distinct(_ names: [String]) -> [String] {
        var seen: Set<String> = []
        return names.filter { seen.insert($0).inserted }
    }

    /// `1 address`, `2 addresses`.
    package static func count(_ number: Int, _ noun: String) -> String {
        "\(number) \(noun)\(number == 1 ? "" : noun.hasSuffix("s") ? "es" : "s")"
    }
}
