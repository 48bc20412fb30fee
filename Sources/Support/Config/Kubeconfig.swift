import FoundationEssentials
import KubeWatch
import System
import YAMLParser

/// Reads a kubeconfig: the cluster and the user of its current context. Other programs write this file, so unknown keys
/// are ignored.
package struct Kubeconfig {
    /// The name of the context's extension that says where MetalLB is.
    package static let metalLBExtension = "lbd.io/metallb"

    private var diagnostics: Diagnostics
    private let folder: String

    /// The credentials in the file at `path`.
    ///
    /// - Throws: `ConfigurationError` with all errors.
    package static func load(_ path: String) throws(ConfigurationError) -> Credentials {
        let bytes: [UInt8]
        do {
            bytes = try TextFile.read(path, limit: YAML.maximumLength + 1)
        } catch {
            throw ConfigurationError(file: path, message: "\(error)")
        }
        return try read(bytes, file: path)
    }

    /// The credentials that `bytes` describe; paths in it are relative to the folder of `file`.
    ///
    /// - Throws: `ConfigurationError` with all errors.
    static func read(_ bytes: [UInt8], file: String) throws(ConfigurationError) -> Credentials {
        var reader = Kubeconfig(diagnostics: Diagnostics(file: file), folder: FilePath.split(file).folder)
        let credentials = reader.credentials(bytes)
        try reader.diagnostics.check()
        guard let credentials else {
            throw ConfigurationError(file: file, message: "this is not a kubeconfig")
        }
        return credentials
    }

    private mutating func credentials(_ bytes: [UInt8]) -> Credentials? {
        guard let root = YAML.compose(bytes, &diagnostics),
            let section = Section(root, "the kubeconfig", keys: [], isOpen: true, &diagnostics)
        else { return nil }
        guard let current = section.text("current-context", &diagnostics) else {
            diagnostics.error("there is no current-context: name one of the contexts", at: section.location)
            return nil
        }
        guard let context = named(current, "contexts", inner: "context", in: section),
            let clusterName = clusterName(of: context),
            let cluster = named(clusterName, "clusters", inner: "cluster", in: section)
        else { return nil }
        guard let serverNode = cluster["server"], let server = serverNode.text("server", &diagnostics) else {
            diagnostics.error("the cluster has no server: add https://HOST:PORT", at: cluster.location)
            return nil
        }
        guard server.hasPrefix("https://") || server.hasPrefix("http://") else {
            diagnostics.error("server must be https://HOST:PORT, not \(quoted(server))", at: serverNode.location)
            return nil
        }
        var credentials = Credentials(server: server.hasSuffix("/") ? String(server.dropLast()) : server)
        credentials.certificateAuthority = pem("certificate-authority", in: cluster)
        credentials.tlsServerName = cluster.text("tls-server-name", &diagnostics)
        credentials.skipsVerification = cluster.boolean("insecure-skip-tls-verify", &diagnostics) ?? false
        if let userName = context.text("user", &diagnostics),
            let user = named(userName, "users", inner: "user", in: section)
        {
            credentials.identity = identity(user)
        }
        credentials.metalLB = metalLB(context)
        return credentials
    }

    /// Where MetalLB is, as `lbd enroll` has noted it. What other programs note in their extensions is theirs.
    private mutating func metalLB(_ context: Section) -> Credentials.MetalLBPlace? {
        let extensions = context["extensions"]?.elements ?? []
        let ours = extensions.first { $0["name"]?.string == Self.metalLBExtension }?["extension"]
        guard let namespace = ours?["namespace"]?.string, let secret = ours?["secret"]?.string else { return nil }
        return Credentials.MetalLBPlace(namespace: namespace, secret: secret)
    }

    private mutating func clusterName(of context: Section) -> String? {
        guard context["cluster"] != nil else {
            diagnostics.error("\(context.name) has no cluster: name one of the clusters", at: context.location)
            return nil
        }
        return context.text("cluster", &diagnostics)
    }

    /// The mapping under `inner` in the item of `list` with this `name`.
    private mutating func named(_ name: String, _ list: String, inner: String, in section: Section) -> Section? {
        for item in section.items(list, &diagnostics) {
            guard let entry = Section(item, "an item of \(list)", keys: [], isOpen: true, &diagnostics),
                case .scalar(let scalar)? = entry["name"]?.content, scalar.text == name
            else { continue }
            guard let node = entry[inner] else {
                diagnostics.error("\(quoted(name)) in \(list) has no \(inner)", at: item.location)
                return nil
            }
            return Section(node, "the \(inner) \(quoted(name))", keys: [], isOpen: true, &diagnostics)
        }
        diagnostics.error("there is no \(quoted(name)) in \(list)", at: section.location(of: list))
        return nil
    }

    private mutating func identity(_ user: Section) -> Credentials.Identity {
        for (key, instead) in [
            ("exec", "a token, a tokenFile or a client certificate"),
            ("auth-provider", "a token, a tokenFile or a client certificate"),
            ("username", "a token or a client certificate; Kubernetes removed password authentication in 1.19"),
        ] where user[key] != nil {
            diagnostics.error("\(key) is not supported: use \(instead)", at: user.location(of: key))
        }
        if let certificate = pem("client-certificate", in: user) {
            guard let key = pem("client-key", in: user) else {
                diagnostics.error("a client certificate needs client-key-data or client-key", at: user.location)
                return .anonymous
            }
            return .certificate(certificate, key: key)
        }
        // As in kubectl, a file takes precedence over a token beside it.
        if let path = user.text("tokenFile", &diagnostics) { return .tokenFile(absolute(path)) }
        return user.text("token", &diagnostics).map { .token($0) } ?? .anonymous
    }

    /// The PEM under `key-data` in base64, or in the file under `key`. As in kubectl, the data takes precedence.
    private mutating func pem(_ key: String, in section: Section) -> Credentials.PEM? {
        if let node = section["\(key)-data"], let text = node.text("\(key)-data", &diagnostics) {
            let packed = text.filter { !$0.isWhitespace }
            guard let pem = Data(base64Encoded: packed).flatMap({ String(validating: $0, as: UTF8.self) }) else {
                diagnostics.error("\(key)-data must be PEM text in base64", at: node.location)
                return nil
            }
            return .text(pem)
        }
        return section.text(key, &diagnostics).map { .file(absolute($0)) }
    }

    private func absolute(_ path: String) -> String {
        path.hasPrefix("/") ? path : "\(folder)/\(path)"
    }
}
