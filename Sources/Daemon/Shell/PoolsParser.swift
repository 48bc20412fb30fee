import Balancer
import Config
import EventLoop
import KubeWatch
import Reporting
import System
import YAMLParser

/// Turns the sources of the pools into events, on a worker thread and in their order: a large text must not delay ARP
/// replies or heartbeats.
final class PoolsParser {
    /// MetalLB's custom resources in messages.
    static let resources = "IPAddressPools and L2Advertisements"

    /// A source as it is now.
    enum Input: Sendable {
        case file([UInt8], path: String)
        /// None if there is no IPAddressPool any more.
        case resources([CustomResource])
        /// Also the events of its watch, so that the list is not complete before the pools are known.
        case configMap(Change)

        /// Whether it makes the `older` one obsolete.
        fileprivate func replaces(_ older: Input) -> Bool {
            switch (self, older) {
            case (.file, .file), (.resources, .resources): true
            case (.configMap(.upserted), .configMap(.upserted)), (.configMap(.upserted), .configMap(.deleted)): true
            default: false
            }
        }
    }

    private let worker: Worker
    private let report: Reporter
    private let deliver: (Input, Balancer.Event) -> Void
    /// The pools that were valid at the last parse; nil while the worker has them.
    private var lastValid: RightPools? = RightPools()
    /// At most one text of each source.
    private var waiting: [Input] = []
    /// The last reported warnings about ignored parts of the pools.
    private var warnings: [Diagnostic] = []

    /// - Throws: `Errno` if the kernel gives no descriptor.
    init(loop: Loop, report: Reporter, deliver: @escaping (Input, Balancer.Event) -> Void) throws(Errno) {
        worker = try Worker(loop: loop)
        self.report = report
        self.deliver = deliver
    }

    /// Delivers the event for `input` after those of all earlier inputs.
    func enqueue(_ input: Input) {
        let index = waiting.firstIndex(where: input.replaces) ?? waiting.count
        waiting.removeAll(where: input.replaces)
        waiting.insert(input, at: index)
        parseAndDeliverNextInput()
    }

    private func parseAndDeliverNextInput() {
        guard let before = lastValid, !waiting.isEmpty else { return }
        let input = waiting.removeFirst()
        lastValid = nil
        worker.run({ ParsedPools(input, after: before) }) { [unowned self] parsed in
            lastValid = parsed.right
            if let new = parsed.warnings, new != warnings {
                warnings = new
                new.forEach { report.warn($0.description) }
            }
            deliver(input, parsed.event)
            parseAndDeliverNextInput()
        }
    }
}

/// The result of parsing an input.
private struct ParsedPools: Sendable {
    var right: RightPools
    var event = Balancer.Event.resourcesVanished
    /// nil unless a valid text was read.
    var warnings: [Diagnostic]?

    init(_ input: PoolsParser.Input, after right: RightPools) {
        self.right = right
        switch input {
        case .file(let bytes, let path): event = parseYAML(bytes, file: path) { _ in .file }
        case .resources(let resources): if !resources.isEmpty { event = parseResources(resources) }
        case .configMap(.upserted(.configMap(let configMap))): event = parseConfigMap(configMap)
        case .configMap(let change): event = .change(change)
        }
    }

    private mutating func parseResources(_ resources: [CustomResource]) -> Balancer.Event {
        do {
            var found: [Diagnostic] = []
            let reading = try right.read(resources, file: PoolsParser.resources) { found.append($0) }
            warnings = found
            let about = resources.filter { $0.kind == .ipAddressPool }.map(ResourceReference.init)
            let text = Mirror.text(of: reading.pools, manifests: reading.text)
            return .pools(reading.pools, from: .resources(text: text, about: about), mistakes: reading.problems)
        } catch {
            guard let first = error.diagnostics.first, let line = first.location?.line,
                let resource = resources.resource(atLine: line)
            else { return .poolsRefused(problem: error.first, from: .resources(text: "")) }
            let problem = "\(resource.kind.rawValue) \(resource.metadata.key): error: \(first.message)"
            return .poolsRefused(problem: problem, from: .resources(text: "", about: [ResourceReference(resource)]))
        }
    }

    private mutating func parseConfigMap(_ configMap: ConfigMap) -> Balancer.Event {
        let name = "ConfigMap \(configMap.metadata.key)"
        guard let text = configMap.config else {
            let problem =
                "\(name): error: it has no text under the key \"config\"; with kubectl create, write "
                + "--from-file=config=FILE, and save the file as UTF-8"
            return .poolsRefused(problem: problem, from: .configMap(configMap.metadata, text: ""))
        }
        return parseYAML(Array(text.utf8), file: name) { .configMap(configMap.metadata, text: $0) }
    }

    /// `source` makes the source of the pools from the text for the mirror.
    private mutating func parseYAML(_ bytes: [UInt8], file: String, from source: (String) -> PoolsSource)
        -> Balancer.Event
    {
        do {
            var found: [Diagnostic] = []
            let reading = try right.read(bytes, file: file) { found.append($0) }
            warnings = found
            return .pools(reading.pools, from: source(reading.text), mistakes: reading.problems)
        } catch { return .poolsRefused(problem: error.first, from: source("")) }
    }
}

extension ConfigurationError {
    fileprivate var first: String { diagnostics.first?.description ?? "" }
}
