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
    /// MetalLB's custom resources in messages.
    private static let resources = "IPAddressPools and L2Advertisements"
    /// The mode of a new file: everybody may read the pools.
    package static let mode: UInt32 = 0o644

    private let path: String
    private let report: Reporter
    private let files: FileWriter
    private let deliver: (Balancer.Event) -> Void
    private var watch: FolderSource?
    /// Why changes of the file are not noticed; nil if they are.
    private var watchProblem: String?
    /// The ConfigMap as messages name it.
    private var configMap: String
    /// The bytes that were read or written last, so that the daemon does not take its own write for an edit.
    private var contents: [UInt8]?
    /// The mirror's bytes while pools of the cluster are in force, and where those are.
    private var mirrored: (bytes: [UInt8], origin: String)?
    /// Whether the file exists but could not be read the last time, which has been reported.
    private var isUnreadable = false
    /// What was right when it was read last.
    private var right = RightPools()
    /// Whether the cluster has custom resources.
    private var hasResources = false
    /// The last reported warnings about ignored parts of the pools.
    private var warnings: [Diagnostic] = []

    /// `configMapName` is the `NAMESPACE/NAME` of the ConfigMap that the file at `path` mirrors. The pools go to
    /// `deliver`.
    init(
        _ path: String, mirroring configMapName: String, loop: Loop, files: FileWriter, report: Reporter,
        deliver: @escaping (Balancer.Event) -> Void
    ) {
        self.path = path
        configMap = "ConfigMap \(configMapName)"
        self.files = files
        self.report = report
        self.deliver = deliver
        let (folder, name) = FilePath.split(path)
        do {
            watch = try loop.watch(folder: folder) { [unowned self] changed in
                if changed == name { read(again: false) }
            }
        } catch {
            watchProblem = "\(error): changes to \(path) take effect only after `systemctl reload lbd`"
            report.problem(.pools, watchProblem)
        }
    }

    /// Reads the file and delivers its pools; with `again`, even if it has not changed.
    func read(again: Bool) {
        let bytes: [UInt8]
        do {
            bytes = try File.read(path, limit: YAML.maximumLength + 1)
        } catch {
            contents = nil
            isUnreadable = error.code != ENOENT
            if error.code == ENOENT, mirrored != nil { return putBack() }
            report.problem(.pools, error.code == ENOENT ? watchProblem : "\(error)")
            return
        }
        if isUnreadable { report.problem(.pools, watchProblem) }
        isUnreadable = false
        guard again || bytes != contents else { return }
        contents = bytes
        if let mirrored {
            if bytes != mirrored.bytes { putBack() }
        } else {
            deliver(event(bytes, file: path) { _ in .file })
        }
    }

    private func putBack() {
        guard let mirrored else { return }
        report.warn(
            "\(path) mirrors the \(mirrored.origin), so make your edits there; the file has been restored",
            .poolsFilePutBack)
        write(mirrored.bytes)
    }

    /// The event for the pools in custom resources; for none, that there are none any more.
    func event(for resources: [CustomResource]) -> Balancer.Event {
        hasResources = !resources.isEmpty
        guard !resources.isEmpty else {
            endMirror(of: Self.resources)
            return .resourcesVanished
        }
        do {
            let reading = try warning { warn throws(ConfigurationError) in
                try right.read(resources, file: Self.resources, warn: warn)
            }
            let about = resources.filter { $0.kind == .ipAddressPool }.map(ResourceReference.init)
            let text = Mirror.text(of: reading.pools, manifests: reading.text)
            return .pools(reading.pools, from: .resources(text: text, about: about), mistakes: reading.mistakes)
        } catch {
            guard let first = error.diagnostics.first, let line = first.location?.line,
                let resource = resources.resource(atLine: line)
            else { return .poolsRefused(problem: "\(error)", from: .resources(text: "")) }
            let problem = "\(resource.kind.rawValue) \(resource.metadata.key): error: \(first.message)"
            return .poolsRefused(problem: problem, from: .resources(text: "", about: [ResourceReference(resource)]))
        }
    }

    /// The event for the pools in a ConfigMap.
    func event(for configMap: ConfigMap) -> Balancer.Event {
        self.configMap = "ConfigMap \(configMap.metadata.key)"
        guard let text = configMap.config else {
            let problem =
                "\(self.configMap): error: it has no text under the key \"config\"; with kubectl create, write "
                + "--from-file=config=FILE, and save the file as UTF-8"
            return .poolsRefused(problem: problem, from: .configMap(configMap.metadata, text: ""))
        }
        return event(Array(text.utf8), file: self.configMap) { .configMap(configMap.metadata, text: $0) }
    }

    /// The event for the pools in `bytes`; `source` makes their source from the text for the mirror.
    private func event(_ bytes: [UInt8], file: String, from source: (String) -> PoolsSource) -> Balancer.Event {
        do {
            let reading = try warning { warn throws(ConfigurationError) in
                try right.read(bytes, file: file, warn: warn)
            }
            return .pools(reading.pools, from: source(reading.text), mistakes: reading.mistakes)
        } catch {
            return .poolsRefused(problem: error.diagnostics.first?.description ?? "\(error)", from: source(""))
        }
    }

    /// Reads, and reports the warnings if they are others than the last time.
    private func warning(
        _ read: ((Diagnostic) -> Void) throws(ConfigurationError) -> RightPools.Reading
    ) throws(ConfigurationError) -> RightPools.Reading {
        var warnings: [Diagnostic] = []
        let reading = try read { warnings.append($0) }
        if warnings != self.warnings { warnings.forEach { report.warn($0.description) } }
        self.warnings = warnings
        return reading
    }

    /// Puts the text of `source`, now in force, into the file.
    func mirror(_ source: PoolsSource) {
        guard let text = source.text else { return }
        var (origin, isThere) = (Self.resources, hasResources)
        if case .configMap = source { (origin, isThere) = (configMap, true) }
        let bytes = Mirror.contents(of: text, origin: origin)
        // What is gone from the cluster is edited here.
        mirrored = isThere ? (bytes, origin) : nil
        guard bytes != contents else { return }
        write(bytes)
    }

    /// The ConfigMap is gone.
    func configMapDeleted() { endMirror(of: configMap) }

    /// What the file may mirror is gone: the file stays as it is and is the source again.
    private func endMirror(of origin: String) {
        if mirrored?.origin == origin { mirrored = nil }
    }

    private func write(_ bytes: [UInt8]) {
        contents = bytes
        files.write(
            path: path, contents: bytes, mode: Self.mode, delegate: RootServices.mirrorSocket
        ) { [unowned self] result in
            switch result {
            case .success: report.problem(.pools, watchProblem)
            case .failure(let error):
                report.problem(.pools, "\(error): the cluster's pools are active, but not mirrored to the file")
            }
        }
    }
}
