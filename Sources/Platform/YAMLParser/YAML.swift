/// YAML 1.1 text as a tree, in which each part has its location in the text.
package enum YAML {
    /// The most bytes that a text may have.
    package static let maximumLength = 1 << 20
    /// The deepest nesting of lists and mappings.
    static let maximumDepth = 32
    /// The most nodes that a text may have. A node that an alias repeats counts again.
    static let maximumNodes = 100_000
    /// The most bytes in all keys and values of a text. What an alias or a merge key repeats counts again.
    static let maximumExpandedLength = 2 << 20

    /// A place in a text; lines and columns (characters) count from 1.
    package struct Location: Hashable, Comparable, Sendable, CustomStringConvertible {
        /// The number of the line.
        package var line: Int
        /// The number of the character in that line.
        package var column: Int

        /// The place at `column` of `line`.
        package init(line: Int, column: Int) { (self.line, self.column) = (line, column) }

        static let start = Location(line: 1, column: 1)

        /// Whether `left` comes first in the text.
        package static func < (left: Location, right: Location) -> Bool {
            (left.line, left.column) < (right.line, right.column)
        }

        /// Such as "3:14".
        package var description: String { "\(line):\(column)" }
    }

    /// Where a text is that is embedded in another one.
    package enum Origin {
        /// Its lines begin at this location, and all have the same indentation.
        case text(from: Location)
        /// It is in the value at this location, in another form: no location within it can be given.
        case value(at: Location)

        /// Converts a location in the embedded text to one in the outer text.
        func location(of location: Location) -> Location {
            switch self {
            case .text(from: let start):
                Location(line: start.line + location.line - 1, column: start.column + location.column - 1)
            case .value(at: let place): place
            }
        }
    }

    /// One node of the tree.
    package struct Node: Hashable, Sendable {
        /// Where the node begins.
        package var location: Location
        /// Its value or its children.
        package var content: Content

        /// A node with `content` that begins at `location`.
        package init(location: Location, content: Content) { (self.location, self.content) = (location, content) }
    }

    /// What a node is.
    package indirect enum Content: Hashable, Sendable {
        case scalar(Scalar)
        case sequence([Node])
        case mapping([Entry])
    }

    /// A key of a mapping and its value. Keys of one mapping differ in their text.
    package struct Entry: Hashable, Sendable {
        /// The key's text.
        package var key: String
        /// Where the key begins.
        package var keyLocation: Location
        /// The node that the key maps to.
        package var value: Node

        /// An entry that maps `key` to `value`.
        package init(key: String, keyLocation: Location, value: Node) {
            (self.key, self.keyLocation, self.value) = (key, keyLocation, value)
        }
    }
}

extension YAML.Node {
    /// The value under `key` of a mapping.
    package subscript(key: String) -> YAML.Node? {
        guard case .mapping(let entries) = content else { return nil }
        return entries.first { $0.key == key }?.value
    }

    /// The text of a scalar.
    package var string: String? {
        if case .scalar(let scalar) = content { scalar.text } else { nil }
    }

    /// The items of a list; empty for anything else.
    package var elements: [YAML.Node] {
        if case .sequence(let items) = content { items } else { [] }
    }

    /// How many keys and values the node has, itself included.
    package var size: Int {
        switch content {
        case .scalar: 1
        case .sequence(let items): items.reduce(1) { $0 + $1.size }
        case .mapping(let entries): entries.reduce(1) { $0 + 1 + $1.value.size }
        }
    }

    /// Whether the node is an empty value, `~` or `null`.
    package var isNull: Bool {
        if case .scalar(let scalar) = content, case .null = scalar.value { true } else { false }
    }

    /// Whether the node is null or the text "", which programs write for a value that is not set.
    package var isBlank: Bool {
        if case .scalar(let scalar) = content { isNull || scalar.text.isEmpty } else { false }
    }

    /// What the node is, for messages, where it follows "not".
    package var kind: String {
        switch content {
        case .sequence: "a list"
        case .mapping: "a mapping"
        case .scalar(let scalar):
            if case .null = scalar.value { "empty" } else { quoted(scalar.text) }
        }
    }
}
