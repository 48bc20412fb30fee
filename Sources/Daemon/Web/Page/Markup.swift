import System
import Wire

/// A piece of HTML. Interpolated text is escaped.
struct Markup: Hashable, ExpressibleByStringInterpolation {
    /// The HTML itself.
    let html: String

    /// Builds the HTML: literals are markup, values are text.
    struct StringInterpolation: StringInterpolationProtocol {
        fileprivate var html = ""

        init(literalCapacity: Int, interpolationCount: Int) { html.reserveCapacity(literalCapacity * 2) }

        mutating func appendLiteral(_ literal: String) { html += literal }
        mutating func appendInterpolation(_ text: String) { html += Markup.escaped(text) }
        mutating func appendInterpolation(_ number: Int) { html += "\(number)" }
        mutating func appendInterpolation(_ markup: Markup) { html += markup.html }
        mutating func appendInterpolation(_ list: [Markup]) { for markup in list { html += markup.html } }
    }

    init(stringInterpolation: StringInterpolation) { html = stringInterpolation.html }
    init(stringLiteral: String) { html = stringLiteral }

    /// The contents of one of lbd's own files, which are not escaped.
    init(resource: [UInt8]) { html = String(decoding: resource, as: UTF8.self) }

    /// Nothing.
    static let none: Markup = ""

    /// A list of `items`, of which all but the first `few` are folded.
    static func list(_ items: [Markup], few: Int, id: String) -> Markup {
        guard items.count > few else { return "<ul>\(items)</ul>" }
        return """
            <ul>\(Array(items.prefix(few)))</ul><details id="\(id)" class="more">\
            <summary>\(items.count - few) more</summary><ul>\(Array(items.dropFirst(few)))</ul></details>
            """
    }

    /// A time in this host's zone, which the script changes to the visitor's.
    static func time(_ seconds: Int, withSeconds: Bool) -> Markup {
        let machine = WallClock.text(seconds, format: "%FT%TZ", isUTC: true)
        let clock = WallClock.text(seconds, format: withSeconds ? "%a %H:%M:%S" : "%a %H:%M")
        return "<time datetime=\"\(machine)\" class=\"\(withSeconds ? "seconds" : "minutes")\">\(clock)</time>"
    }

    /// Says that `count` items are not on the page, if that is above zero.
    static func omitted(_ count: Int) -> Markup { count > 0 ? "<p>… and \(count) more.</p>" : .none }

    private static func escaped(_ text: String) -> String {
        let isPlain = text.utf8.allSatisfy { (0x20..<0x7f).contains($0) && !"&<>\"'".utf8.contains($0) }
        if isPlain, text.utf8.count <= TextLimit.message { return text }
        var result = ""
        for scalar in printable(text).unicodeScalars {
            switch scalar {
            case "&": result += "&amp;"
            case "<": result += "&lt;"
            case ">": result += "&gt;"
            case "\"": result += "&quot;"
            case "'": result += "&#39;"
            default: result.unicodeScalars.append(scalar)
            }
        }
        return result
    }
}
