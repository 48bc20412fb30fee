internal import CYAML

extension YAML {
    /// An event of libyaml's parser.
    struct Event {
        enum Kind {
            case documentStart
            case alias(String)
            case scalar(Scalar)
            case sequenceStart
            case sequenceEnd
            case mappingStart
            case mappingEnd
            /// This event and the next two add nothing to the tree.
            case documentEnd
            case streamEnd
            case other
        }

        var kind: Kind
        var location: Location
        /// The name by which an alias refers to the node.
        var anchor: String?
        /// A tag that this reader does not know.
        var unknownTag: String?

        /// The bytes of its text. A tag counts too, since a `%TAG` directive expands it.
        var length: Int {
            let tagLength = unknownTag?.utf8.count ?? 0
            if case .scalar(let scalar) = kind { return tagLength + scalar.text.utf8.count }
            return tagLength
        }
    }

    /// A text that is not YAML: where and why.
    struct SyntaxError: Error {
        var location: Location
        var message: String
    }

    /// libyaml's event parser over a text.
    final class EventParser {
        private let parser = UnsafeMutablePointer<yaml_parser_t>.allocate(capacity: 1)
        private let text: UnsafeMutableBufferPointer<UInt8>
        private let origin: Origin

        /// A parser for `bytes`, which are UTF-8; `origin` converts the locations in them.
        init(_ bytes: some Collection<UInt8>, at origin: Origin) {
            self.origin = origin
            text = .allocate(capacity: bytes.count)
            _ = text.initialize(from: bytes)
            // Fails only if there is no memory left, and then any allocation in Swift ends the process, too.
            yaml_parser_initialize(parser)
            yaml_parser_set_encoding(parser, YAML_UTF8_ENCODING)
            yaml_parser_set_input_string(parser, text.baseAddress, text.count)
        }

        deinit {
            yaml_parser_delete(parser)
            parser.deallocate()
            text.deallocate()
        }

        /// The next event.
        func next() throws(SyntaxError) -> Event {
            var event = yaml_event_t()
            guard yaml_parser_parse(parser, &event) == 1 else { throw syntaxError }
            defer { yaml_event_delete(&event) }
            let location = origin.location(of: Location(event.start_mark))
            // Escapes may stand for combining marks.
            if event.type == YAML_SCALAR_EVENT,
                let message = excess(
                    ofMarksIn: UnsafeBufferPointer(start: event.data.scalar.value, count: event.data.scalar.length))
            {
                throw SyntaxError(location: location, message: message)
            }
            return Self.event(event, at: location)
        }

        private static func event(_ event: yaml_event_t, at location: Location) -> Event {
            switch event.type {
            case YAML_DOCUMENT_START_EVENT: return Event(kind: .documentStart, location: location)
            case YAML_DOCUMENT_END_EVENT: return Event(kind: .documentEnd, location: location)
            case YAML_STREAM_END_EVENT: return Event(kind: .streamEnd, location: location)
            case YAML_SEQUENCE_END_EVENT: return Event(kind: .sequenceEnd, location: location)
            case YAML_MAPPING_END_EVENT: return Event(kind: .mappingEnd, location: location)
            case YAML_ALIAS_EVENT:
                return Event(kind: .alias(string(event.data.alias.anchor) ?? ""), location: location)
            case YAML_SEQUENCE_START_EVENT:
                let start = event.data.sequence_start
                return Event(
                    kind: .sequenceStart, location: location, anchor: string(start.anchor),
                    unknownTag: unknown(string(start.tag), known: ["tag:yaml.org,2002:seq"]))
            case YAML_MAPPING_START_EVENT:
                let start = event.data.mapping_start
                return Event(
                    kind: .mappingStart, location: location, anchor: string(start.anchor),
                    unknownTag: unknown(string(start.tag), known: ["tag:yaml.org,2002:map"]))
            case YAML_SCALAR_EVENT: return scalar(event, location)
            default: return Event(kind: .other, location: location)
            }
        }

        private static func scalar(_ event: yaml_event_t, _ location: Location) -> Event {
            let scalar = event.data.scalar
            let bytes = UnsafeBufferPointer(start: scalar.value, count: scalar.length)
            let tag = string(scalar.tag)
            let textTags = ["!", "tag:yaml.org,2002:str"]
            let plainTags = ["null", "bool", "int", "float"].map { "tag:yaml.org,2002:" + $0 }
            let isPlain = tag.map { plainTags.contains($0) } ?? (scalar.plain_implicit == 1)
            let text = String(decoding: bytes, as: UTF8.self)
            let quoted = scalar.style == YAML_PLAIN_SCALAR_STYLE ? typographicallyQuoted(text) : nil
            return Event(
                kind: .scalar(Scalar(text: quoted ?? text, isPlain: isPlain && quoted == nil)),
                location: location, anchor: string(scalar.anchor), unknownTag: unknown(tag, known: textTags + plainTags)
            )
        }

        /// The text between typographic quotes; nil if `text` has none. Word processors and blogs make them from plain
        /// quotes, and they are not part of a name or a password.
        private static func typographicallyQuoted(_ text: String) -> String? {
            guard text.utf8.first ?? 0 >= 0x80, let first = text.first, "“”„‟«»‘’‚‛".contains(first),
                let last = text.dropFirst().last, "“”«»‘’".contains(last)
            else { return nil }
            return String(text.dropFirst().dropLast())
        }

        private static func unknown(_ tag: String?, known: [String]) -> String? {
            guard let tag, !known.contains(tag), tag != "!" else { return nil }
            return tag
        }

        private static func string(_ pointer: UnsafeMutablePointer<UInt8>?) -> String? {
            pointer.map { String(cString: $0) }
        }

        private var syntaxError: SyntaxError {
            let state = parser.pointee
            let problem = state.problem.map { String(cString: $0) } ?? "this is not YAML"
            guard state.error != YAML_READER_ERROR else {
                let place = origin.location(of: location(ofByte: state.problem_offset))
                return SyntaxError(location: place, message: Self.explained(problem))
            }
            let place = Location(state.problem_mark)
            let lines = text.split(separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false)
            let isFence = place.line <= lines.count && lines[place.line - 1].starts(with: "```".utf8)
            return SyntaxError(
                location: origin.location(of: place),
                message: isFence ? "remove the lines with ```: they are not part of the text" : Self.explained(problem))
        }

        private func location(ofByte offset: Int) -> Location {
            let before = text[..<min(max(0, offset), text.count)]
            let line = before.reduce(1) { $1 == UInt8(ascii: "\n") ? $0 + 1 : $0 }
            let lineStart = before.lastIndex(of: UInt8(ascii: "\n")).map { $0 + 1 } ?? 0
            return Location(line: line, column: String(decoding: before[lineStart...], as: UTF8.self).count + 1)
        }

        /// libyaml's message, with a hint for the usual errors.
        private static func explained(_ problem: String) -> String {
            let hints = [
                (
                    "cannot start any token",
                    "indent with spaces, never with tabs, and quote text that begins with @ or `"
                ),
                ("tab", "indent with spaces"),
                ("mapping values are not allowed", "an earlier line may lack its colon or be indented differently"),
                ("did not find expected '-' indicator", "all items of a list must begin in the same column"),
                ("did not find expected key", "all keys of a mapping must begin in the same column"),
                ("could not find expected ':'", "a key must be followed by a colon and a space"),
                ("control characters are not allowed", "remove the character"),
                ("UTF-8", "save the file as UTF-8"),
            ]
            let hint = hints.first { problem.contains($0.0) }.map { ": " + $0.1 } ?? ""
            return "this is not YAML: \(problem)\(hint)"
        }
    }
}

extension YAML.Location {
    fileprivate init(_ mark: yaml_mark_t) {
        self.init(line: mark.line + 1, column: mark.column + 1)
    }
}
