internal import Wire

extension CustomResource {
    /// The API version in which lbd reads objects of `kind`: the one in which they are stored, since MetalLB converts
    /// the others, and may be gone.
    static func apiVersion(of kind: Kind) -> String {
        kind == .bgpPeer ? "metallb.io/v1beta2" : "metallb.io/v1beta1"
    }

    /// The annotation of an IPAddressPool whose IPv4 addresses a DHCP server gives: its value is `true`.
    public static let dhcpAnnotation = "lbd.io/dhcp"

    private enum CodingKeys: CodingKey { case spec }

    /// The path of all objects of `kind` in `namespace`.
    public static func path(of kind: Kind, in namespace: String) -> String? {
        let configuration = Client.Configuration(metalLBNamespace: namespace)
        return Kind.custom.contains(kind) ? configuration.resource(kind)?.path : nil
    }

    /// The objects of `kind` in the body of a list; nil for anything else.
    public static func list(of kind: Kind, in bytes: [UInt8]) -> [CustomResource]? {
        guard let page = try? Schema.resource(kind).decode(ListPage.self, from: bytes) else { return nil }
        return page.items.compactMap { item in
            if case .object(.resource(let resource)) = item { resource } else { nil }
        }
    }

    /// Reads an object of `kind`.
    init(_ kind: Kind, _ metadata: Metadata, from decoder: any Decoder) throws {
        let spec = try decoder.container(keyedBy: CodingKeys.self).decodeIfPresent(JSONValue.self, forKey: .spec)
        let key = metadata.identity.key
        var members: [String: JSONValue] = ["name": .string(key.name), "namespace": .string(key.namespace)]
        // L2Advertisements and BGPAdvertisements may choose pools by their labels.
        let labels = metadata.labels
        if !labels.isEmpty { members["labels"] = .object(labels.mapValues(JSONValue.string)) }
        if let isLeased = metadata.annotations[Self.dhcpAnnotation] {
            members["annotations"] = .object([Self.dhcpAnnotation: .string(isLeased)])
        }
        let head = ["apiVersion: \(Self.apiVersion(of: kind))", "kind: \(kind.rawValue)"]
        let lines =
            head + JSONValue.object(["metadata": .object(members)]).yaml
            + (spec.map { JSONValue.object(["spec": $0]).yaml } ?? [])
        self.init(kind: kind, metadata: metadata.identity, manifest: lines.map { $0 + "\n" }.joined())
    }
}

extension JSONValue {
    /// The lines of the value in YAML's block style. Texts are in quotes, so that none is taken for something else.
    var yaml: [String] {
        switch self {
        case .object(let members) where !members.isEmpty:
            members.sorted { $0.key < $1.key }.flatMap { name, value in
                let lines = value.yaml
                let isPlain = name.first?.isLetter == true && name.utf8.allSatisfy(Self.plainBytes.contains)
                let name = isPlain ? name : printable(yaml: JSONValue.string(name).text)
                return value.isBlock ? ["\(name):"] + lines.map { "  " + $0 } : ["\(name): \(lines.joined())"]
            }
        case .array(let elements) where !elements.isEmpty:
            elements.flatMap { element in
                let lines = element.yaml
                return lines.prefix(1).map { "- " + $0 } + lines.dropFirst().map { "  " + $0 }
            }
        default: [printable(yaml: text)]
        }
    }

    /// What a name has that needs no quotes.
    private static let plainBytes = Set("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789./_-".utf8)

    /// Whether it takes lines of its own below its name.
    private var isBlock: Bool {
        switch self {
        case .object(let members): !members.isEmpty
        case .array(let elements): !elements.isEmpty
        default: false
        }
    }
}
