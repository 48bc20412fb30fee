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
    /// The most names in one Service's annotations, or in one Ingress.
    static let objectLimit = 200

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
    /// The objects that lose names because the table is full, as messages name them.
    private(set) var cut: [String] = []
    /// The namespaces whose Services get no names, because they are too many.
    private(set) var crowded: [String] = []
    private var reserved: Set<String> = []

    init() {}

    /// The table for the `services` that lbd serves. The `nodes` keep their names, also while they are switched off. A
    /// Service whose name is `taken` by another host gets its long name besides.
    init(services: [Service], ingresses: [Ingress], nodes: [String], taken: Set<String>) {
        reserved = Set(nodes.map { "\($0.prefix { $0 != "." }).local" })
        let all = uncrowded(services).sorted { ($0.createdAt, $0.metadata.key) < ($1.createdAt, $1.metadata.key) }
        let named = all.filter { Self.wantsNames($0.annotations) }
        let hosts = Wish.of(ingresses.filter { Self.wantsNames($0.annotations) }, controllers: all)
        // Default names first, so that they win when a namespace exceeds its share.
        let wishes =
            named.map { Wish(ownNameOf: $0, taken: taken) } + named.compactMap { Wish(annotationsOf: $0) } + hosts
        let granted = Array(zip(wishes, Wish.grants(wishes)))
        var told: Set<String> = []
        cut = granted.filter { $0.1 < $0.0.names.count || $0.0.isCut }.map(\.0.title).filter {
            told.insert($0).inserted
        }
        for (wish, count) in granted.dropFirst(named.count) {
            for name in wish.names.prefix(count) { insert(name, for: wish.service, ingressURL: wish.ingressURL(name)) }
        }
        let others = granted.prefix(named.count).filter { wish, count in
            count > 0 && (!insert(Wish.shortName(of: wish.service), for: wish.service) || count > 1)
        }
        for (wish, _) in others { insert(Wish.longName(of: wish.service), for: wish.service) }
    }

    /// At most `limit` of the `services`, since going through more at each change would delay the beats. The
    /// namespaces with the most are left out.
    private mutating func uncrowded(_ services: [Service]) -> [Service] {
        guard services.count > Self.limit else { return services }
        let counts = Dictionary(services.lazy.map { ($0.metadata.key.namespace, 1) }, uniquingKeysWith: +)
        var left = services.count
        for (namespace, count) in counts.sorted(by: { ($0.value, $0.key) > ($1.value, $1.key) }) where left > Self.limit
        {
            crowded.append(namespace)
            left -= count
        }
        let without = Set(crowded)
        return services.filter { !without.contains($0.metadata.key.namespace) }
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
        guard let text = annotations[Service.namesAnnotation], text.utf8.count == 5 else { return true }
        return text.lowercased() != "false"
    }

    /// `text` in small letters and without a last dot; nil unless it is a host's name (RFC 1123) in `.local`.
    static func localName(_ text: String) -> String? {
        guard text.utf8.count <= 512, var name = Service.trimmed(text)?.lowercased() else { return nil }
        if name.hasSuffix(".") { name.removeLast() }
        let areLabels = name.split(separator: ".", omittingEmptySubsequences: false).allSatisfy { label in
            (1...63).contains(label.count)
                && label.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || $0 == "-") }
        }
        return areLabels && name.hasSuffix(".local") && name.count <= 253 ? name : nil
    }
}
