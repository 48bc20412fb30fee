import Config
internal import Glibc
import KubeWatch
import System
import YAMLParser

/// The configuration files of k3s or RKE2, merged by their rules: config.yaml, then the files in config.yaml.d by name.
/// `KEY:` replaces all earlier values of the key, and `KEY+:` adds to them.
struct K3sSettings {
    /// One key in one file.
    struct Entry: Hashable {
        var file: String
        var key: String
        var isAppended: Bool
        var values: [String]
    }

    /// The main file, which need not exist.
    let path: String
    /// In the order in which k3s reads them.
    private(set) var entries: [Entry] = []
    /// Why a file could not be read; nil if all could.
    private(set) var problem: String?

    /// Reads the files that `program` reads if `unit` starts it. `root` is put before each path.
    init(of program: String, startedBy unit: ServiceUnit, root: String = "") {
        path =
            unit.environment["\(program.uppercased())_CONFIG_FILE"] ?? unit.command.values(ofOption: "config", "c")
            .first
            ?? "/etc/rancher/\(program)/config.yaml"
        var names: [String] = []
        do throws(Errno) { names = try Folder.names(in: "\(root)\(path).d") } catch { recordReadError(error) }
        let dropIns = names.filter { name in [".yaml", ".yml"].contains { name.lowercased().hasSuffix($0) } }
        for file in [path] + dropIns.sorted().map({ "\(path).d/\($0)" }) {
            do throws(Errno) { add(try TextFile.read(root + file, limit: YAML.maximumLength), from: file) } catch {
                recordReadError(error)
            }
        }
    }

    /// The entries of `key` that are active: the last one that replaces, and those after it.
    func activeEntries(_ key: String) -> [Entry] {
        let all = entries.filter { $0.key == key }
        return Array(all[(all.lastIndex { !$0.isAppended } ?? 0)...])
    }

    private mutating func recordReadError(_ error: Errno) {
        if ![ENOENT, EISDIR].contains(error.code) { problem = problem ?? error.description }
    }

    private mutating func add(_ bytes: [UInt8], from file: String) {
        var diagnostics = Diagnostics(file: file)
        guard let root = YAML.compose(bytes, &diagnostics) else {
            problem = problem ?? diagnostics.found.first?.description
            return
        }
        // k3s accepts a key twice in one file, as `echo … >> config.yaml` leaves it. The YAML reader keeps the first.
        let roots =
            diagnostics.found.isEmpty ? [root] : Self.blocks(bytes).compactMap { YAML.compose($0, &diagnostics) }
        for root in roots {
            guard case .mapping(let pairs) = root.content else { continue }
            entries += pairs.map { pair in
                let isAppended = pair.key.hasSuffix("+")
                return Entry(
                    file: file, key: String(pair.key.dropLast(isAppended ? 1 : 0)), isAppended: isAppended,
                    values: ([pair.value] + pair.value.elements).compactMap(\.string))
            }
        }
    }

    /// The text, cut before each top-level key.
    private static func blocks(_ bytes: [UInt8]) -> [[UInt8]] {
        var blocks = [""]
        for line in String(decoding: YAML.legible(bytes), as: UTF8.self).split(whereSeparator: \.isNewline) {
            if let first = line.first, first.isLetter || first == "\"" || first == "'" { blocks.append("") }
            blocks[blocks.count - 1] += line + "\n"
        }
        return blocks.map { Array($0.utf8) }
    }
}
