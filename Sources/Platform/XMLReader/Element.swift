internal import CExpat

/// An XML element, without its attributes.
package struct Element: Hashable, Sendable {
    /// Bounds the recursion over a document.
    private static let depthLimit = 32

    /// Its name, without a namespace prefix.
    package var name: String
    /// The text directly in it, without the white space around that.
    package var text = ""
    /// The elements directly in it.
    package var children: [Element] = []

    /// The elements with this name at any depth, in document order.
    package func all(_ name: String) -> [Element] {
        (self.name == name ? [self] : []) + children.flatMap { $0.all(name) }
    }

    /// The text of the first element with this name.
    package subscript(name: String) -> String? { all(name).first?.text }
}

extension Element {
    /// What Expat's callbacks share.
    private final class Builder {
        let parser: XML_Parser
        var open: [Element] = []
        var root: Element?

        init(_ parser: XML_Parser) { self.parser = parser }

        static func at(_ pointer: UnsafeMutableRawPointer?) -> Builder? {
            pointer.map { Unmanaged.fromOpaque($0).takeUnretainedValue() }
        }

        func refuse() { XML_StopParser(parser, 0) }

        func begin(_ name: String) {
            open.append(Element(name: String(name.split(separator: ":").last ?? "")))
            if open.count > depthLimit { refuse() }
        }

        func append(_ bytes: UnsafeRawBufferPointer) {
            if let last = open.indices.last { open[last].text += String(decoding: bytes, as: UTF8.self) }
        }

        func end() {
            guard var element = open.popLast() else { return }
            element.text = String(element.text.drop(while: \.isWhitespace))
            while element.text.last?.isWhitespace == true { element.text.removeLast() }
            if let last = open.indices.last { open[last].children.append(element) } else { root = element }
        }
    }

    /// The root of a document; nil if that is malformed, is nested too deeply, or has a DTD, whose entities could
    /// expand to any size. Whatever follows the root is ignored.
    package init?(document: [UInt8]) {
        guard let count = Int32(exactly: document.count), let parser = XML_ParserCreate(nil) else { return nil }
        defer { XML_ParserFree(parser) }
        let builder = Builder(parser)
        XML_SetUserData(parser, Unmanaged.passUnretained(builder).toOpaque())
        XML_SetStartDoctypeDeclHandler(parser) { context, _, _, _, _ in Builder.at(context)?.refuse() }
        XML_SetStartElementHandler(parser) { context, name, _ in
            if let name { Builder.at(context)?.begin(String(cString: name)) }
        }
        XML_SetCharacterDataHandler(parser) { context, start, count in
            Builder.at(context)?.append(UnsafeRawBufferPointer(start: start, count: Int(count)))
        }
        XML_SetEndElementHandler(parser) { context, _ in Builder.at(context)?.end() }
        XML_Parse(parser, document, count, 1)
        guard let root = builder.root else { return nil }
        self = root
    }
}
