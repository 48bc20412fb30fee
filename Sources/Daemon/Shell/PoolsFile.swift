import Balancer
import Config
import EventLoop
internal import Glibc
import KubeWatch
import Reporting
import System
import YAMLParser

/// `pools.yaml`: the source of the pools while the cluster has none, else their mirror.
package final class PoolsFile {
    /// The mode of a new file: everybody may read the pools.
    package static let mode: UInt32 = 0o644

    private let path: String
    private let report: Reporter
    private let files: FileWriter
    private var parser: PoolsParser?
    private var watch: FolderSource?
    /// Why changes of the file are not noticed; nil if they are.
    private var watchProblem: String?
    /// The ConfigMap as messages name it.
    private var configMap: String
    /// The bytes that were read or written last, so that the daemon does not take its own write for an edit.
    private var contents: [UInt8]?
    /// The mirror's bytes while the cluster's pools are active, and the source of those pools.
    private var mirrored: (bytes: [UInt8], origin: String)?
    /// Whether the file could not be read the last time, which has been reported.
    private var isUnreadable = false
    /// Whether the cluster has custom resources.
    private var hasResources = false

    /// `configMapName` is the `NAMESPACE/NAME` of the ConfigMap that the file at `path` mirrors. The pools go to
    /// `deliver`.
    ///
    /// - Throws: `Errno` if the kernel gives no descriptor.
    init(
        _ path: String, mirroring configMapName: String, loop: Loop, files: FileWriter, report: Reporter,
        deliver: @escaping (Balancer.Event) -> Void
    ) throws(Errno) {
        self.path = path
        configMap = "ConfigMap \(configMapName)"
        self.files = files
        self.report = report
        parser = try PoolsParser(loop: loop, report: report) { [unowned self] input, event in
            recordMirrorSourceChange(input)
            deliver(event)
        }
        let (folder, name) = FilePath.split(path)
        do {
            watch = try loop.watch(folder: folder) { [unowned self] changed in
                if changed == name { reloadOrRestoreMirror(force: false) }
            }
        } catch {
            watchProblem = "\(error): changes to \(path) take effect only after `systemctl reload lbd`"
            report.problem(.pools, watchProblem)
        }
    }

    /// Reads the file and delivers its pools; with `again`, even if it has not changed.
    func reloadOrRestoreMirror(force again: Bool) {
        let bytes: [UInt8]
        do {
            bytes = try TextFile.read(path, limit: YAML.maximumLength + 1)
        } catch {
            let wasThere = contents != nil
            contents = nil
            if error.code == ENOENT, mirrored != nil { return revertEditsToMirrorFile() }
            isUnreadable = error.code != ENOENT || wasThere
            let gone = "\(path) was deleted, so its pools are lost when lbd restarts: write it again"
            report.problem(.pools, error.code != ENOENT ? "\(error)" : wasThere ? gone : watchProblem)
            return
        }
        if isUnreadable { report.problem(.pools, watchProblem) }
        isUnreadable = false
        guard again || bytes != contents else { return }
        contents = bytes
        if let mirrored {
            if bytes != mirrored.bytes { revertEditsToMirrorFile() }
        } else {
            parser?.enqueue(.file(bytes, path: path))
        }
    }

    private func revertEditsToMirrorFile() {
        guard let mirrored else { return }
        report.warn(
            "\(path) mirrors the \(mirrored.origin), so make your edits there; the file has been restored",
            .poolsFilePutBack)
        queueFileWrite(mirrored.bytes)
    }

    /// Parses and delivers the cluster's pools, or an event of their watch.
    func enqueueForParsing(_ input: PoolsParser.Input) { parser?.enqueue(input) }

    private func recordMirrorSourceChange(_ input: PoolsParser.Input) {
        switch input {
        case .resources(let resources):
            hasResources = !resources.isEmpty
            if !hasResources { stopMirroring(PoolsParser.resources) }
        case .configMap(.upserted(.configMap(let object))): configMap = "ConfigMap \(object.metadata.key)"
        case .configMap(.deleted): stopMirroring(configMap)
        case .configMap, .file: break
        }
    }

    /// Writes the text of `source`, which is now active, to the file.
    func writeMirror(of source: PoolsSource) {
        guard var text = source.text else { return }
        var (origin, isThere) = (PoolsParser.resources, hasResources)
        if case .configMap = source { (origin, isThere) = (configMap, true) }
        if case .resources(_, _, let beside) = source { text = Mirror.text(text, beside: beside) }
        let bytes = Mirror.contents(of: text, origin: origin)
        // If the source is gone from the cluster, users edit the file instead.
        mirrored = isThere ? (bytes, origin) : nil
        guard bytes != contents else { return }
        queueFileWrite(bytes)
    }

    /// Stops mirroring `origin`, which is gone: the file stays as it is and is the source again.
    private func stopMirroring(_ origin: String) {
        if mirrored?.origin == origin { mirrored = nil }
    }

    private func queueFileWrite(_ bytes: [UInt8]) {
        contents = bytes
        files.write(path: path, contents: bytes, mode: Self.mode, delegate: RootServices.mirrorSocket) {
            [unowned self] result in
            switch result {
            case .success where bytes.count > YAML.maximumLength:
                report.problem(.pools, "the pools are too large to be read from \(path) at boot: use fewer objects")
            case .success: report.problem(.pools, watchProblem)
            case .failure(let error):
                report.problem(.pools, "\(error): the cluster's pools are active, but not mirrored to the file")
            }
        }
    }
}
