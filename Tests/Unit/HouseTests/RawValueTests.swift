import Testing

/// The raw values of enums leave the process, so they are not taken from names, which a rename would change unnoticed.
@Suite struct RawValueTests {
    @Test func rawValuesAreSpelledOut() {
        #expect(SourceFile.all().flatMap(Self.implicitCases) == [])
    }

    @Test(arguments: [
        "enum View: String { case stale }",
        "enum View: String, Sendable {\n    case current = \"current\", stale\n}",
        "enum View: String {\n    case current = \"a, b\",\n        stale\n}",
    ])
    func theRuleRefuses(code: String) {
        let file = SourceFile(path: "Example.swift", code: code.split(separator: "\n").map(String.init))
        #expect(Self.implicitCases(in: file) == ["Example.swift:1: give stale a literal raw value"])
    }

    /// Goes by the layout of formatted code. `KeyTests` covers the `CodingKeys`.
    private static func implicitCases(in file: SourceFile) -> [String] {
        file.code.indices.flatMap { first -> [String] in
            let head = file.code[first]
            guard head.contains("enum "), head.contains(": String"), !head.contains("CodingKey") else { return [] }
            let indentation = head.prefix { $0 == " " }
            let body: [Substring] =
                head.hasSuffix("}")
                ? [head.drop { $0 != "{" }.dropFirst(2).dropLast(2)]
                : file.code[(first + 1)...].prefix { $0 != indentation + "}" }
                    .map { $0.dropFirst(indentation.count + 4) }
            let lines = body.joined(separator: "\n").replacing(",\n", with: ",").split(separator: "\n")
            return lines.filter { $0.hasPrefix("case ") }
                .flatMap { $0.dropFirst(5).replacing(#/"[^"]*"| /#, with: "").split(separator: ",") }
                .filter { !$0.contains("=") }
                .map { "\(file.path):\(first + 1): give \($0) a literal raw value" }
        }
    }
}
