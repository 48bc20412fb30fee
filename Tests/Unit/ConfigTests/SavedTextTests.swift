import Foundation
import KubeWatch
import Testing

@testable import Config

/// Files say the same however Windows, an editor or a web page has left them.
@Suite struct SavedTextTests {
    /// A way to save a text.
    enum Form: String, CaseIterable {
        case markedUTF8
        /// As PowerShell writes it.
        case utf16
        case utf16BigEndian
        case windowsLineEnds
        case macLineEnds
        /// As web pages have them.
        case noBreakSpaces
        case betweenDocumentMarkers

        /// What lbd reads from a file with `text` in this form.
        func save(_ text: String) throws -> [UInt8] {
            let file = FileManager.default.temporaryDirectory.appendingPathComponent("lbd-\(UUID().uuidString)")
            defer { try? FileManager.default.removeItem(at: file) }
            try Data(encode(text)).write(to: file)
            return try TextFile.read(file.path, limit: 1 << 20)
        }

        private func encode(_ text: String) -> [UInt8] {
            switch self {
            case .markedUTF8:
                return Array("\u{FEFF}\(text)".utf8)
            case .utf16:
                let units: [UInt16] = Array("\u{FEFF}\(Self.replace("\n", by: "\r\n", in: text))".utf16)
                return units.flatMap { Self.bytes($0.littleEndian) }
            case .utf16BigEndian:
                let units: [UInt16] = Array("\u{FEFF}\(text)".utf16)
                return units.flatMap { Self.bytes($0.bigEndian) }
            case .windowsLineEnds: return Array(Self.replace("\n", by: "\r\n", in: text).utf8)
            case .macLineEnds: return Array(Self.replace("\n", by: "\r", in: text).utf8)
            case .noBreakSpaces: return Array(Self.replace(" ", by: "\u{A0}", in: text).utf8)
            case .betweenDocumentMarkers: return Array("---\n\(text)\n---\n".utf8)
            }
        }

        private static func bytes<Unit: FixedWidthInteger>(_ unit: Unit) -> [UInt8] {
            withUnsafeBytes(of: unit) { [UInt8]($0) }
        }

        static func replace(_ old: Character, by new: String, in text: String) -> String {
            text.split(separator: old, omittingEmptySubsequences: false).joined(separator: new)
        }
    }

    @Test(arguments: Form.allCases) func poolsSayTheSame(as form: Form) throws {
        let text = "# für zu Hause 🏠\n" + DamagedTextTests.pools
        #expect(try PoolsReader.read(form.save(text), file: "F") == GoodPoolsTests.read(text))
    }

    @Test(arguments: Form.allCases) func settingsSayTheSame(as form: Form) throws {
        let text = "# für zu Hause 🏠\n" + DamagedTextTests.settings
        let saved = try ConfigurationReader.read(form.save(text), file: "F", hostname: "pi")
        #expect(try ConfigurationTests.read(text) == saved)
    }

    @Test(arguments: Form.allCases) func aKubeconfigSaysTheSame(as form: Form) throws {
        let saved = try Kubeconfig.read(form.save(DamagedTextTests.kubeconfig), file: "/etc/lbd/kubeconfig")
        #expect(try KubeconfigTests.read(DamagedTextTests.kubeconfig) == saved)
    }

    @Test func anotherCodePageIsToldWithItsPlace() {
        #expect { try PoolsReader.read(Array("# f".utf8) + [0xFC] + Array("r zu Hause\n".utf8), file: "F") } throws: {
            "\($0)" == "F:1:4: error: this is not YAML: invalid leading UTF-8 octet: save the file as UTF-8"
        }
    }
}
