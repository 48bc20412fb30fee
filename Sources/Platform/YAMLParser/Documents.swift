extension YAML {
    /// The tree of the first document in `bytes` that is not empty; an empty node if there are only comments. Nil if
    /// the text is not YAML. `diagnostics` gets the reason, and other errors such as repeated keys.
    package static func compose(_ bytes: [UInt8], _ diagnostics: inout Diagnostics) -> Node? {
        var documents = Documents(bytes)
        if let root = documents.next(&diagnostics) { return root }
        return documents.isBroken ? nil : Node(location: .start, content: .null)
    }

    /// The documents of a text, one after the other: trees that are built from the parser's events. Aliases become
    /// copies, and merge keys (`<<`) are resolved.
    package struct Documents {
        /// A node that an alias can refer to, with the number of its nodes, bytes and levels.
        private struct Anchored {
            var node: Node
            var count: Int
            var length: Int
            var depth: Int
        }

        /// Where the last document that was read begins.
        package private(set) var start = Location.start
        /// Whether a syntax error has ended the text.
        package private(set) var isBroken = false
        /// The limit that the text exceeds, if it is not parsed at all.
        private let refusal: SyntaxError?
        private let text: [UInt8]
        private let parser: EventParser
        private var problems: [SyntaxError] = []
        private var anchors: [String: Anchored] = [:]
        /// The nodes so far and the bytes of their texts, with aliases expanded.
        private var count = 0
        private var length = 0

        /// The documents in `bytes`; `origin` converts their locations.
        package init(_ bytes: [UInt8], at origin: Origin = .text(from: .start)) {
            text = bytes.count > maximumLength ? bytes : legible(bytes)
            refusal = excess(in: text).map {
                SyntaxError(location: origin.location(of: $0.location), message: $0.message)
            }
            parser = EventParser(text, at: origin)
        }

        /// Where the text of `node`, a scalar of these documents, is in them.
        package func origin(of node: Node) -> Origin {
            let (line, column) = (node.location.line, node.location.column)
            let lines = Self.lines(String(decoding: text, as: UTF8.self))
            // A literal scalar ("|") has all lines unchanged, after the indentation.
            guard case .scalar(let scalar) = node.content, line < lines.count,
                lines[line - 1].dropFirst(column - 1).first == "|",
                let shown = lines[line...].lazy.compactMap(Self.indentation).first,
                let own = Self.lines(scalar.text).lazy.compactMap(Self.indentation).first
            else { return .value(at: node.location) }
            return .text(from: Location(line: line + 1, column: shown - own + 1))
        }

        private static func lines(_ text: String) -> [Substring] {
            text.split(omittingEmptySubsequences: false, whereSeparator: \.isNewline)
        }

        /// How many spaces `line` begins with; nil if there is nothing else.
        private static func indentation(_ line: Substring) -> Int? {
            line.firstIndex { $0 != " " }.map { line.distance(from: line.startIndex, to: $0) }
        }

        /// The next document that is not empty; nil at the end, or if the text is not YAML. `diagnostics` gets the
        /// reason, and other errors such as repeated keys.
        package mutating func next(_ diagnostics: inout Diagnostics) -> Node? {
            guard !isBroken else { return nil }
            do throws(SyntaxError) {
                let root = try document()
                problems.forEach { diagnostics.error($0.message, at: $0.location) }
                problems = []
                return root
            } catch {
                isBroken = true
                diagnostics.error(error.message, at: error.location)
                return nil
            }
        }

        private mutating func document() throws(SyntaxError) -> Node? {
            if let refusal { throw refusal }
            while true {
                let event = try parser.next()
                switch event.kind {
                case .streamEnd: return nil
                case .documentStart:
                    start = event.location
                    anchors = [:]
                    var depth = 0
                    let root = try node(parser.next(), level: 0, &depth)
                    if !root.isNull { return root }
                default: continue
                }
            }
        }

        /// The node that begins with `event`, at `level`. `depth` is raised to the greatest level within the node.
        private mutating func node(_ event: Event, level: Int, _ depth: inout Int) throws(SyntaxError) -> Node {
            let (countBefore, lengthBefore) = (count, length)
            try account(for: 1, bytes: event.length, at: event.location)
            depth = max(depth, level)
            if let tag = event.unknownTag {
                problems.append(SyntaxError(location: event.location, message: "unknown tag \(quoted(tag)): remove it"))
            }
            var innerDepth = level
            var node = Node(location: event.location, content: .null)
            switch event.kind {
            case .scalar(let scalar): node.content = .scalar(scalar)
            case .alias(let name): return try copy(of: name, at: event.location, level: level, &depth)
            case .sequenceStart: node.content = try sequence(at: event.location, level: level + 1, &innerDepth)
            case .mappingStart: node.content = try mapping(at: event.location, level: level + 1, &innerDepth)
            default: break
            }
            depth = max(depth, innerDepth)
            if let anchor = event.anchor {
                anchors[anchor] = Anchored(
                    node: node, count: count - countBefore, length: length - lengthBefore, depth: innerDepth - level)
            }
            return node
        }

        private mutating func sequence(
            at location: Location, level: Int, _ depth: inout Int
        ) throws(SyntaxError) -> Content {
            try checkLevel(level, at: location)
            var items: [Node] = []
            while true {
                let event = try parser.next()
                if case .sequenceEnd = event.kind { return .sequence(items) }
                items.append(try node(event, level: level, &depth))
            }
        }

        private mutating func mapping(
            at location: Location, level: Int, _ depth: inout Int
        ) throws(SyntaxError) -> Content {
            try checkLevel(level, at: location)
            var entries: [Entry] = []
            var firstLocations: [String: Location] = [:]
            var merged: [Node] = []
            var separatorLocation: Location?
            while true {
                let event = try parser.next()
                if case .mappingEnd = event.kind { break }
                let key = try node(event, level: level, &depth)
                let value = try node(parser.next(), level: level, &depth)
                guard case .scalar(let scalar) = key.content else {
                    problems.append(SyntaxError(location: key.location, message: "a key must be text, not \(key.kind)"))
                    continue
                }
                if scalar.isPlain && scalar.text == "<<" {
                    merged.append(value)
                } else if let first = firstLocations.updateValue(key.location, forKey: scalar.text) {
                    firstLocations[scalar.text] = first
                    // All that follows belongs to another object.
                    guard separatorLocation == nil else { continue }
                    let isObject = level == 1 && ["apiVersion", "kind"].contains(scalar.text)
                    if isObject { separatorLocation = key.location }
                    let advice = isObject ? "another object begins here: write a line \"---\" before it" : "remove one"
                    problems.append(
                        SyntaxError(
                            location: key.location,
                            message: "key \(quoted(scalar.text)) is given twice, first at \(first): \(advice)"))
                } else {
                    entries.append(Entry(key: scalar.text, keyLocation: key.location, value: value))
                }
            }
            for node in merged { try merge(node, into: &entries, &firstLocations) }
            return .mapping(entries)
        }

        /// Adds those entries of `node`, a mapping or a list of mappings, whose keys are not in `entries`.
        private mutating func merge(
            _ node: Node, into entries: inout [Entry], _ locations: inout [String: Location]
        ) throws(SyntaxError) {
            switch node.content {
            case .mapping(let added):
                for entry in added where locations.updateValue(entry.keyLocation, forKey: entry.key) == nil {
                    entries.append(entry)
                }
            case .sequence(let nodes):
                for node in nodes { try merge(node, into: &entries, &locations) }
            case .scalar:
                problems.append(
                    SyntaxError(location: node.location, message: "\"<<\" must have a mapping, not \(node.kind)"))
            }
        }

        private mutating func copy(
            of name: String, at location: Location, level: Int, _ depth: inout Int
        ) throws(SyntaxError) -> Node {
            guard let anchored = anchors[name] else {
                let advice = "write \(quoted("&" + name)) before what it repeats"
                throw SyntaxError(
                    location: location, message: "alias \(quoted(name)) has no anchor before it: \(advice)")
            }
            try account(for: anchored.count, bytes: anchored.length, at: location)
            try checkLevel(level + anchored.depth, at: location)
            depth = max(depth, level + anchored.depth)
            return Node(location: location, content: anchored.node.content)
        }

        private mutating func account(for nodes: Int, bytes: Int, at location: Location) throws(SyntaxError) {
            count += nodes
            length += bytes
            guard count > maximumNodes || length > maximumExpandedLength else { return }
            let limit = count > maximumNodes ? "\(maximumNodes) values" : "\(maximumExpandedLength) bytes"
            let advice = anchors.isEmpty ? ": shorten it" : " once its aliases are expanded: repeat less, or shorten it"
            throw SyntaxError(location: location, message: "the text has more than \(limit)\(advice)")
        }

        private func checkLevel(_ level: Int, at location: Location) throws(SyntaxError) {
            guard level <= maximumDepth else {
                throw SyntaxError(
                    location: location,
                    message: "lists and mappings are nested more than \(maximumDepth) deep")
            }
        }
    }
}

extension YAML.Content {
    /// An empty value.
    static let null = YAML.Content.scalar(YAML.Scalar(text: "", isPlain: true))
}
