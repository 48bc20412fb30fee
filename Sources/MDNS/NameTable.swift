import Balancer
import KubeWatch
import Wire

/// Which name in `.local` leads to which Service. Every node comes to the same table from the same objects.
///
/// Names that people have written down, in an annotation or an Ingress, come before those made of a Service's own name.
/// Among equals the older object has the name.
struct NameTable {
    /// The most names: Avahi lets one program have 1,024 objects.
    static let limit = 1_000

    /// A name of a Service.
    struct Entry {
        var name: String
        /// Where a browser finds it, if it is the host of an Ingress whose controller the Service is.
        var ingressURL: String?
        /// Where a browser finds the Service itself; nil if it speaks no HTTP.
        var url: String?
    }

    /// The names of each Service, the best one first.
    private(set) var entries: [ObjectKey: [Entry]] = [:]
    /// The addresses of each name; none while its Service waits for one.
    private(set) var addresses: [String: [IPAddress]] = [:]
    private var reserved: Set<String> = []

    init() {}

    /// The table for the `services` that lbd serves. The `nodes` keep their names, also while they are switched off. A
    /// Service whose name is `taken` by another host gets its long name besides.
    init(services: [Service], ingresses: [Ingress], nodes: [String], taken: Set<String>) {
        reserved = Set(nodes.map { "\($0.prefix { $0 != "." }).local" })
        let all = services.sorted { ($0.createdAt, $0.metadata.key) < ($1.createdAt, $1.metadata.key) }
        let named = all.filter { Self.wantsNames($0.annotations) }
        for service in named {
            let texts = Service.hostNameAnnotations.compactMap { service.annotations[$0] }
            for text in texts.flatMap({ $0.split(separator: ",") }) { insert(String(text), for: service) }
        }
        insert(ingresses.filter { Self.wantsNames($0.annotations) }, controllers: all)
        let others = named.filter { service in
            let name = "\(service.metadata.key.name).local"
            return !insert(name, for: service) || taken.contains(name)
        }
        for service in others {
            insert("\(service.metadata.key.name)-\(service.metadata.key.namespace).local", for: service)
        }
    }

    private mutating func insert(_ ingresses: [Ingress], controllers: [Service]) {
        guard !ingresses.isEmpty else { return }
        // Of Services that share an address, the controller is the one that speaks HTTP.
        let byAddress = Dictionary(controllers.flatMap { service in service.ingressAddresses.map { ($0, service) } }) {
            $0.webPort == nil ? $1 : $0
        }
        for ingress in ingresses.sorted(by: { ($0.createdAt, $0.metadata.key) < ($1.createdAt, $1.metadata.key) }) {
            let found = ingress.addresses.compactMap { text in IPAddress(text).flatMap { byAddress[$0] } }
            guard let controller = found.first else { continue }
            for host in ingress.hosts {
                let plain = controller.webPort?.url(at: host) ?? "http://\(host)/"
                insert(host, for: controller, ingressURL: ingress.tlsHosts.contains(host) ? "https://\(host)/" : plain)
            }
        }
    }

    /// Gives `service` the name in `text`, if that is one and it is free. Returns whether the Service has it now.
    @discardableResult
    private mutating func insert(_ text: String, for service: Service, ingressURL: String? = nil) -> Bool {
        let key = service.metadata.key
        guard let name = Self.localName(text), !reserved.contains(name) else { return false }
        guard addresses[name] == nil, addresses.count < Self.limit else {
            return entries[key]?.contains { $0.name == name } ?? false
        }
        // A second address of a family is one that the Service is leaving.
        let all = service.ingressAddresses
        addresses[name] = [AddressFamily.ipv4, .ipv6].compactMap { family in all.first { $0.family == family } }
        entries[key, default: []].append(Entry(name: name, ingressURL: ingressURL, url: service.webPort?.url(at: name)))
        return true
    }

    private static func wantsNames(_ annotations: [String: String]) -> Bool {
        annotations[Service.namesAnnotation]?.lowercased() != "false"
    }

    /// `text` in small letters and without a last dot; nil unless it is a host's name (RFC 1123) in `.local`.
    static func localName(_ text: String) -> String? {
        guard var name = Service.trimmed(text)?.lowercased() else { return nil }
        if name.hasSuffix(".") { name.removeLast() }
        let areLabels = name.split(separator: ".", omittingEmptySubsequences: false).allSatisfy { label in
            (1...63).contains(label.count)
                && label.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || $0 == "-") }
        }
        return areLabels && name.hasSuffix(".local") && name.count <= 253 ? name : nil
    }
}
