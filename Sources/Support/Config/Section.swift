import Model
import YAMLParser

/// A mapping in a configuration. An unknown key is an error; a key with an empty value counts as absent.
struct Section {
    /// The name of the mapping in messages, where it follows "in": `the pool`.
    let name: String
    let location: YAML.Location
    private let entries: [String: YAML.Entry]
    /// The known keys that were probably misspelled: the unknown key is reported, and not also the missing one.
    private var misspelled: Set<String> = []

    /// The mapping `node`; nil if it is something else. Keys that are not `known` are errors, unless `isOpen`.
    /// `misplacement` gives the message for a key that belongs elsewhere.
    init?(
        _ node: YAML.Node, _ name: String, keys known: [String], isOpen: Bool = false,
        misplacement: ((String) -> String?)? = nil, _ diagnostics: inout Diagnostics
    ) {
        guard case .mapping(let entries) = node.content else {
            diagnostics.error("\(name) must be a mapping (\"KEY: VALUE\" lines), not \(node.kind)", at: node.location)
            return nil
        }
        self.name = name
        location = node.location
        self.entries = Dictionary(entries.map { ($0.key, $0) }) { first, _ in first }
        guard !isOpen else { return }
        for entry in entries where !known.contains(entry.key) {
            if let message = misplacement?(entry.key) {
                diagnostics.error(message, at: entry.keyLocation)
                continue
            }
            let nearest = diagnostics.key(meantBy: entry.key, among: known)
            if let nearest { misspelled.insert(nearest) }
            let hint = nearest.map { "did you mean \(quoted($0))? " } ?? ""
            diagnostics.unknownKey(
                "unknown key \(quoted(entry.key)) in \(name)",
                "\(hint)known keys are \(known.joined(separator: ", "))", at: entry.keyLocation)
        }
    }

    /// The value of `key`; nil if it is missing or empty.
    subscript(key: String) -> YAML.Node? {
        entries[key].map(\.value).flatMap { $0.isBlank ? nil : $0 }
    }

    /// Reports that the required `key` is missing; `mend` says what to add.
    func missing(_ key: String, _ mend: String, _ diagnostics: inout Diagnostics) {
        guard !misspelled.contains(key) else { return }
        diagnostics.error("\(name) has no \(key): \(mend)", at: location)
    }

    /// The value of `key`. If it is missing, reports that; `mend` says what to add.
    func required(_ key: String, _ mend: String, _ diagnostics: inout Diagnostics) -> YAML.Node? {
        if let node = self[key] { return node }
        missing(key, mend, &diagnostics)
        return nil
    }

    /// The location of `key`, or of the whole section if the key is missing.
    func location(of key: String) -> YAML.Location {
        entries[key]?.keyLocation ?? location
    }

    /// The text under `key`; nil if it is missing or no text.
    func text(_ key: String, _ diagnostics: inout Diagnostics) -> String? {
        self[key]?.text(key, &diagnostics)
    }

    /// The text under `key`, parsed; nil if it is missing. If `parse` rejects it, reports that it must be `expected`.
    func value<Value>(
        _ key: String, _ expected: String, _ diagnostics: inout Diagnostics, parse: (String) -> Value?
    ) -> Value? {
        guard let node = self[key], let text = node.text(key, &diagnostics) else { return nil }
        if let value = parse(text) { return value }
        diagnostics.error("\(key) must be \(expected), not \(quoted(text))", at: node.location)
        return nil
    }

    /// The number under `key`; nil if it is missing, or no number within `range`. A 0 outside `range` counts as
    /// missing, because programs write it for a value that is not set.
    func integer(_ key: String, in range: ClosedRange<Int>, _ diagnostics: inout Diagnostics) -> Int? {
        guard let node = self[key] else { return nil }
        if case .scalar(let scalar) = node.content, scalar.value == .integer(0), range.lowerBound > 0 { return nil }
        return node.integer(key, in: range, &diagnostics)
    }

    /// The truth value under `key`; nil if it is missing or none.
    func boolean(_ key: String, _ diagnostics: inout Diagnostics) -> Bool? {
        self[key]?.boolean(key, &diagnostics)
    }

    /// The items of the list under `key`, none if it is missing or no list.
    func items(_ key: String, _ diagnostics: inout Diagnostics) -> [YAML.Node] {
        self[key]?.items(key, &diagnostics) ?? []
    }

    /// The mapping under `key`, as a section named after the key.
    func section(_ key: String, keys known: [String], _ diagnostics: inout Diagnostics) -> Section? {
        self[key].flatMap { Section($0, key, keys: known, &diagnostics) }
    }
}

extension Diagnostics {
    /// The `known` key that `key` probably misspells; nil if there is none, or if no error would be reported.
    func key(meantBy key: String, among known: [String]) -> String? {
        ignoresUnknownKeys || isFull ? nil : Spelling.nearest(to: key, among: known)
    }
}

extension YAML.Node {
    /// The node's text: any scalar but an empty one. `name` is the value's name in messages.
    func text(_ name: String, _ diagnostics: inout Diagnostics) -> String? {
        guard case .scalar(let scalar) = content, !isNull else {
            diagnostics.error("\(name) must be text, not \(kind)", at: location)
            return nil
        }
        guard !scalar.text.unicodeScalars.contains("\0") else {
            diagnostics.error("\(name) must not contain the character NUL", at: location)
            return nil
        }
        return scalar.text
    }

    /// The whole number within `range` that the node stands for.
    func integer(_ name: String, in range: ClosedRange<Int>, _ diagnostics: inout Diagnostics) -> Int? {
        if case .scalar(let scalar) = content, case .integer(let number) = scalar.value, range.contains(number) {
            return number
        }
        diagnostics.error(
            "\(name) must be a whole number from \(range.lowerBound) to \(range.upperBound)\(quotesHint), not \(kind)",
            at: location)
        return nil
    }

    /// The truth value that the node stands for.
    func boolean(_ name: String, _ diagnostics: inout Diagnostics) -> Bool? {
        if case .scalar(let scalar) = content, case .boolean(let value) = scalar.value { return value }
        diagnostics.error("\(name) must be true or false\(quotesHint), not \(kind)", at: location)
        return nil
    }

    /// The items of the list that the node is.
    func items(_ name: String, _ diagnostics: inout Diagnostics) -> [YAML.Node]? {
        if case .sequence(let items) = content { return items }
        diagnostics.error("\(name) must be a list (\"- ITEM\" lines), not \(kind)", at: location)
        return nil
    }

    /// A hint for a scalar that would stand for something else if it were not quoted.
    private var quotesHint: String {
        guard case .scalar(var scalar) = content, !scalar.isPlain else { return "" }
        scalar.isPlain = true
        switch scalar.value {
        case .integer, .boolean: return " without quotes"
        case .null, .text: return ""
        }
    }
}
