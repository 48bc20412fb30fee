import System
import YAMLParser

/// Finds the pools in the files and folders that are given to `lbd check`. No file keeps another from being checked.
package struct PoolsSearch {
    private static let endings: [String] = [".yaml", ".yml", ".json"] + KeptFile.templateEndings

    /// One text of all custom resources, and each file with a whole configuration. A subfolder that repeats a resource
    /// is for another cluster, and a text of its own.
    package private(set) var texts: [PoolsTexts] = []
    /// The files that are something else, and what.
    package private(set) var skipped: [(path: String, reason: String)] = []
    /// What cannot be read, and was named by the user or seems to have pools.
    package private(set) var errors: [ConfigurationError] = []
    /// The LoadBalancer Services in all files.
    package private(set) var services: [PlacedService] = []
    /// Whether a single file was given.
    package private(set) var isOneFile: Bool

    private var seen: Set<String> = []

    /// Reads `paths`, and their subfolders that are not hidden.
    package init(_ paths: [String]) {
        isOneFile = paths.count == 1 && !Self.isFolder(paths[0])
        var folders: [[KeptFile]] = [[]]
        for path in paths {
            let found: [[KeptFile]] =
                Self.isFolder(path) ? files(in: path, isNamed: true) : [file(at: path, isNamed: true)]
            folders[0] += found[0]
            folders += found.dropFirst()
        }
        services = folders.joined().flatMap(\.services)
        guard isOneFile else {
            group(folders, named: paths)
            return
        }
        texts = folders[0].map { PoolsTexts([$0], otherContent: $0.isTemplate ? nil : $0.otherContent(isNamed: true)) }
    }

    private mutating func group(_ folders: [[KeptFile]], named paths: [String]) {
        let patches: Set<String> = Set(folders.joined().flatMap(\.patches))
        func otherContent(_ file: KeptFile) -> String? {
            patches.contains(File.resolved(file.path))
                ? KeptFile.patch : file.otherContent(isNamed: paths.contains(file.path))
        }
        let hasPools: Bool = folders.joined().contains { $0.mentionsPools && otherContent($0) == nil }
        var groups: [[KeptFile]] = [[]]
        for folder in folders {
            var objects: [KeptFile] = []
            for file in folder {
                // The check must not pass if the only pools are in a template.
                if let content = otherContent(file), hasPools || !(file.isTemplate && file.mentionsPools) {
                    skipped.append((file.path, content))
                } else if file.resources.isEmpty {
                    groups.append([file])
                } else {
                    objects.append(file)
                }
            }
            let isNew: Bool = Set(objects.flatMap(\.resources)).isDisjoint(with: groups[0].flatMap(\.resources))
            if isNew { groups[0] += objects } else { groups.append(objects) }
        }
        texts = groups.filter { !$0.isEmpty }.map { PoolsTexts($0) }
    }

    private static func isFolder(_ path: String) -> Bool { !path.isEmpty && File.exists(path + "/") }

    /// The files of the folder `path`, then those of each subfolder.
    private mutating func files(in path: String, isNamed: Bool) -> [[KeptFile]] {
        var found: [[KeptFile]] = [[]]
        guard seen.insert(File.resolved(path)).inserted else { return found }
        guard let names = try? Folder.names(in: path) else {
            let error = ConfigurationError(file: path, message: "cannot read the directory: check its permissions")
            recordUnreadable(KeptFile.Unreadable(error, path: path), isNamed: isNamed)
            return found
        }
        for name in names.sorted() {
            let inner: String = path + (path.hasSuffix("/") ? "" : "/") + name
            if Self.isFolder(inner) {
                if name.first != "." { found += files(in: inner, isNamed: false) }
            } else if Self.endings.contains(where: { name.hasSuffix($0) }) {
                found[0] += file(at: inner, isNamed: false)
            }
        }
        return found
    }

    /// The file, if it can be read.
    private mutating func file(at path: String, isNamed: Bool) -> [KeptFile] {
        do throws(KeptFile.Unreadable) {
            return [try KeptFile(path, isNamed: isNamed)]
        } catch {
            recordUnreadable(error, isNamed: isNamed)
            return []
        }
    }

    private mutating func recordUnreadable(_ unreadable: KeptFile.Unreadable, isNamed: Bool) {
        if isNamed || unreadable.mayHavePools {
            errors.append(unreadable.error)
        } else {
            skipped.append((unreadable.path, unreadable.reason))
        }
    }
}
