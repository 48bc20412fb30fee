import BGP
internal import Glibc
import Model
import NetLink
import System
import Wire
import YAMLParser

extension Configuration {
    /// Where the settings are unless the command line says otherwise.
    package static let defaultPath = "/etc/lbd/lbd.yaml"

    /// The settings in the file at `path`. Without `path` it is the default one, which may be missing.
    ///
    /// - Throws: `ConfigurationError` with all errors.
    package static func load(_ path: String?) throws(ConfigurationError) -> Configuration {
        let file = path ?? defaultPath
        let bytes: [UInt8]
        do {
            bytes = try TextFile.read(file, limit: YAML.maximumLength + 1)
        } catch {
            guard path == nil, error.code == ENOENT else {
                throw ConfigurationError(file: file, message: "\(error)")
            }
            bytes = []
        }
        return try ConfigurationReader.read(bytes, file: file, hostname: hostname())
    }

    private static func hostname() -> String {
        var name = [CChar](repeating: 0, count: 256)
        gethostname(&name, name.count - 1)
        return String(decoding: name.prefix { $0 != 0 }.map { UInt8(bitPattern: $0) }, as: UTF8.self)
    }
}

/// Reads `lbd.yaml`, strictly.
struct ConfigurationReader {
    /// The most patterns in one list: each is matched on the loop whenever an interface changes.
    private static let maximumPatterns = 256
    private var diagnostics: Diagnostics

    /// The settings in `bytes`; `file` is their name in messages, and `hostname` the default node name.
    ///
    /// - Throws: `ConfigurationError` with all errors.
    static func read(
        _ bytes: [UInt8], file: String, hostname: String
    ) throws(ConfigurationError) -> Configuration {
        var reader = ConfigurationReader(diagnostics: Diagnostics(file: file))
        let configuration = reader.configuration(bytes, hostname)
        try reader.diagnostics.check()
        guard isNodeName(configuration.node) else {
            throw ConfigurationError(
                file: file,
                message:
                    "the hostname \(quoted(hostname)) is not a valid node name: set \"node\" to this node's name as "
                    + "kubectl get nodes shows it")
        }
        return configuration
    }

    private mutating func configuration(_ bytes: [UInt8], _ hostname: String) -> Configuration {
        var configuration = Configuration(hostname: hostname)
        var documents = YAML.Documents(bytes)
        guard let section = top(of: &documents, bytes) else { return configuration }
        if documents.next(&diagnostics) != nil {
            diagnostics.error(
                "all settings belong above this line \"---\": move them there, and remove the rest",
                at: documents.start)
        }
        set(
            &configuration.node, "node", in: section, { Self.isNodeName($0.lowercased()) },
            "a node name: lowercase letters, digits, - and .")
        configuration.node = configuration.node.lowercased()
        readKubernetes(section, into: &configuration.kubernetes)
        let policy = section.value("allocate", "auto, always or never", &diagnostics) { AllocationPolicy(rawValue: $0) }
        configuration.allocate = policy ?? configuration.allocate
        setPath(&configuration.pools, "pools", in: section)
        setPath(&configuration.state, "state", in: section)
        setPath(&configuration.runtime, "runtime", in: section)
        if let interfaces = subsection("interfaces", of: section) {
            configuration.interfaces.include = patterns("include", in: interfaces) ?? []
            configuration.interfaces.exclude =
                patterns("exclude", in: interfaces) ?? InterfacePatterns.defaultExclude
            configuration.interfaces.wireless = patterns("wireless", in: interfaces) ?? []
        }
        if let announcements = subsection("announcements", of: section),
            let seconds = announcements.integer("refreshSeconds", in: 0...86_400, &diagnostics)
        {
            configuration.refreshSeconds = seconds
        }
        readPlacement(section, into: &configuration.placement)
        readAddresses(section, into: &configuration)
        readElection(section, into: &configuration)
        if let node = section["hostAddresses"] {
            configuration.hostAddresses = HostAddressReader.read(node, &diagnostics)
        }
        set(&configuration.publishesNames, "names", in: section)
        set(&configuration.bypasses, "bypass", in: section)
        set(&configuration.forwardsPorts, "portForwarding", in: section)
        readGossip(section, into: &configuration.gossip)
        if let bgp = subsection("bgp", of: section) {
            let right = "ADDRESS or ADDRESS:PORT of this node, such as 0.0.0.0"
            configuration.bgpListen = bgp.value("listen", right, &diagnostics) {
                SocketAddress($0, defaultPort: Way.defaultPort)
            }
        }
        if let metrics = subsection("metrics", of: section) {
            var listen = ""
            let right = "none or ADDRESS:PORT, such as 127.0.0.1:7472 for this host alone"
            set(&listen, "listen", in: metrics, { $0 == "none" || SocketAddress($0) != nil }, right)
            if listen == "none" { configuration.metrics = nil }
            if let address = SocketAddress(listen) { configuration.metrics = .init(address: address, isOpen: true) }
        }
        configuration.notifications = notifications(in: section)
        return configuration
    }

    private mutating func notifications(in root: Section) -> Configuration.Notifications? {
        // The usual errors would quote a URL that stands here by mistake.
        guard let top = root["notifications"] else { return nil }
        let isPath: Bool = top["urlFile"]?.string.map { $0.isEmpty || $0.hasPrefix("/") } ?? true
        guard isPath, top.isBlank || top.string == nil else {
            diagnostics.error(
                "notifications.urlFile must name a file with the URL, such as /etc/lbd/notification-url",
                at: (top["urlFile"] ?? top).location)
            return nil
        }
        guard let section = subsection("notifications", of: root) else { return nil }
        let format = section.value("format", "text, json, slack, discord or telegram", &diagnostics) {
            Configuration.Notifications.Format(rawValue: $0)
        }
        var file: String = ""
        setPath(&file, "urlFile", in: section)
        return file.isEmpty ? nil : Configuration.Notifications(urlFile: file, format: format)
    }

    private mutating func top(of documents: inout YAML.Documents, _ bytes: [UInt8]) -> Section? {
        guard let root = documents.next(&diagnostics) else {
            if documents.isBroken, let stray = SettingsLayout.strayKey(in: bytes) {
                diagnostics.error(stray.message, at: stray.location)
            }
            return nil
        }
        guard !SettingsLayout.isPools(root) else {
            diagnostics.error(
                "these are pools, not settings: to check them, use lbd check \(diagnostics.file) without --config",
                at: root.location)
            return nil
        }
        return Section(
            root, "the settings", keys: SettingsLayout.rootKeys, misplacement: SettingsLayout.misplacement, &diagnostics
        )
    }

    private mutating func subsection(_ key: String, of root: Section) -> Section? {
        guard let node = root[key] else { return nil }
        return Section(
            node, key, keys: SettingsLayout.sections[key] ?? [], misplacement: SettingsLayout.misplacement, &diagnostics
        )
    }

    private mutating func readKubernetes(_ root: Section, into kubernetes: inout Configuration.Kubernetes) {
        guard let section = subsection("kubernetes", of: root) else { return }
        set(&kubernetes.isEnabled, "enabled", in: section)
        setPath(&kubernetes.kubeconfig, "kubeconfig", in: section)
        let name = "a Kubernetes name: lowercase letters, digits, - and ."
        set(&kubernetes.namespace, "namespace", in: section, Self.isNodeName, name)
        kubernetes.isNamespaceGiven = section["namespace"] != nil
        set(&kubernetes.configMap, "configMap", in: section, Self.isNodeName, name)
        set(&kubernetes.leaseNamespace, "leaseNamespace", in: section, Self.isNodeName, name)
        kubernetes.loadBalancerClass = section.text("loadBalancerClass", &diagnostics)
    }

    private mutating func readPlacement(_ root: Section, into placement: inout Placement.Mode) {
        guard let node = root["placement"], let text = node.text("placement", &diagnostics) else { return }
        if let mode = Placement.Mode(rawValue: text) {
            placement = mode
            return
        }
        let nearest = Spelling.nearest(to: text, among: Placement.Mode.allCases.map(\.rawValue))
        let hint = nearest.map { ": did you mean \(quoted($0))?" } ?? ""
        diagnostics.error("placement must be none, interface or dummy, not \(quoted(text))\(hint)", at: node.location)
    }

    private mutating func readAddresses(_ root: Section, into configuration: inout Configuration) {
        guard let section = subsection("addresses", of: root) else {
            return
        }
        set(&configuration.probes, "probe", in: section)
        set(&configuration.isStrict, "strict", in: section)
        var conflicts = "defend"
        set(&conflicts, "conflicts", in: section, { ["defend", "withdraw"].contains($0) }, "defend or withdraw")
        configuration.withdraws = conflicts == "withdraw"
    }

    private mutating func readElection(_ root: Section, into configuration: inout Configuration) {
        guard let section = subsection("election", of: root) else {
            return
        }
        set(&configuration.election.failsBack, "failback", in: section)
        set(&configuration.election.isPreferred, "preferred", in: section)
        set(&configuration.election.putsWiredFirst, "wiredFirst", in: section)
        set(&configuration.followsPods, "followPods", in: section)
    }

    private mutating func set(_ value: inout Bool, _ key: String, in section: Section) {
        if let flag = section.boolean(key, &diagnostics) { value = flag }
    }

    private mutating func readGossip(_ root: Section, into gossip: inout Configuration.Gossip) {
        guard let section = subsection("gossip", of: root) else { return }
        let bind = section.value("bind", "an IP address of this node, or 0.0.0.0", &diagnostics) { IPAddress($0) }
        gossip.bind = bind ?? gossip.bind
        if let port = section.integer("port", in: 1...65535, &diagnostics) { gossip.port = UInt16(port) }
        gossip.join = members("join", in: section, defaultPort: gossip.port)
        set(&gossip.isEncrypted, "encrypted", in: section)
        var secretFile = ""
        setPath(&secretFile, "secretFile", in: section)
        gossip.secretFile = secretFile.isEmpty ? nil : secretFile
        if !gossip.isEncrypted, let node = section["secretFile"], !secretFile.isEmpty {
            diagnostics.error("secretFile has no effect when encrypted is false", at: node.location)
        }
    }

    /// Sets `value` to the text under `key`, if there is one and `isRight` accepts it.
    private mutating func set(
        _ value: inout String, _ key: String, in section: Section, _ isRight: (String) -> Bool, _ right: String
    ) {
        value = section.value(key, right, &diagnostics) { isRight($0) ? $0 : nil } ?? value
    }

    private mutating func setPath(_ value: inout String, _ key: String, in section: Section) {
        set(&value, key, in: section, { $0.hasPrefix("/") && $0.utf8.count < 4096 }, "an absolute path")
    }

    private mutating func members(_ key: String, in section: Section, defaultPort: UInt16) -> [SocketAddress] {
        guard let list = section[key] else { return [] }
        let items = list.items(key, &diagnostics) ?? []
        if items.count > Configuration.Gossip.maximumJoinCount {
            diagnostics.error(
                "\(key) must have at most \(Configuration.Gossip.maximumJoinCount) items, not \(items.count)",
                at: list.location)
        }
        return items.compactMap { item in
            guard let text = item.text("a member to join", &diagnostics) else { return nil }
            guard let address = SocketAddress(text, defaultPort: defaultPort) else {
                diagnostics.error(
                    "a member to join must be ADDRESS or ADDRESS:PORT, not \(quoted(text)): names are not resolved",
                    at: item.location)
                return nil
            }
            return address
        }
    }

    private mutating func patterns(_ key: String, in section: Section) -> [String]? {
        guard let list = section[key] else { return nil }
        let items = list.items(key, &diagnostics) ?? []
        guard items.count <= Self.maximumPatterns else {
            diagnostics.error(
                "\(key) has more than \(Self.maximumPatterns) patterns: combine them with |", at: list.location)
            return nil
        }
        return items.compactMap { item in
            // An empty pattern would match every name.
            guard let pattern = item.text("a pattern", &diagnostics), !pattern.isEmpty else { return nil }
            guard !pattern.contains("{"), pattern.utf8.count <= 256 else {
                diagnostics.error(
                    "the pattern \(quoted(pattern)) is too long or has a \"{\": use at most 256 bytes, and + or *",
                    at: item.location)
                return nil
            }
            if let problem = RegularExpression.problem(of: pattern) {
                diagnostics.error(
                    "\(quoted(pattern)) is not a regular expression: \(problem); for names that begin with eth write "
                        + "\"^eth.*\"", at: item.location)
                return nil
            }
            return pattern
        }
    }

    /// RFC 1123 subdomain: what Kubernetes allows for the names of nodes and most objects.
    private static func isNodeName(_ text: String) -> Bool {
        let isAlphanumeric = { (byte: UInt8) in
            (UInt8(ascii: "a")...UInt8(ascii: "z")).contains(byte)
                || (UInt8(ascii: "0")...UInt8(ascii: "9")).contains(byte)
        }
        let labels = text.utf8.split(separator: UInt8(ascii: "."), omittingEmptySubsequences: false)
        return text.utf8.count <= 253
            && labels.allSatisfy { label in
                guard let first = label.first, let last = label.last else { return false }
                return isAlphanumeric(first) && isAlphanumeric(last)
                    && label.allSatisfy { isAlphanumeric($0) || $0 == UInt8(ascii: "-") }
            }
    }
}
