import Wire

/// A piece of HTML. A text that is interpolated is shown as it is written, whatever it holds.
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
    private init(html: String) { self.html = html }

    /// What is HTML already, such as a file of ours.
    static func raw(_ html: String) -> Markup { Markup(html: html) }

    /// Nothing.
    static let none: Markup = ""

    private static func escaped(_ text: String) -> String {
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
