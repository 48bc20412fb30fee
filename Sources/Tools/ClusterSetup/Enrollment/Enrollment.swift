import Config
import EventLoop
internal import Glibc
import KubeWatch
import System
import Wire

/// Prepares a cluster for lbd: applies its manifest, and makes a kubeconfig for the nodes. Doing so again changes
/// nothing.
package struct Enrollment {
    /// How long the cluster may take to make the token.
    private static let tokenLimit = Duration.seconds(30)
    /// How long the server may take to serve resources that were just defined.
    private static let definitionLimit = Duration.seconds(20)
    /// How long a namespace may take to end.
    private static let namespaceLimit = Duration.seconds(60)
    /// How long an API server may take to start. k3s needs about 90 s on a Pi.
    private static let startLimit: Duration = .seconds(180)
    static let pauseMicroseconds: UInt32 = 250_000
    /// The path of the admin's kubeconfig.
    private let file: String
    private let admin: Credentials
    let loop: Loop
    private let exchange: Exchange
    private let isBrief: Bool
    let printLine: (String) -> Void
    /// What has been changed and found so far.
    package let report: EnrollmentReport

    /// Uses the admin's kubeconfig `file`; `printLine` gets lines for the user about what is done. If these are to be
    /// `brief`, only a changed object gets one. `limit` is the longest wait for an answer, if not the usual one. If it
    /// `isDryRun`, the server checks each write and stores none.
    package init(
        kubeconfig file: String, brief isBrief: Bool, isDryRun: Bool = false, limit: Duration? = nil,
        printLine: @escaping (String) -> Void
    ) throws(EnrollmentError) {
        self.file = file
        self.isBrief = isBrief
        self.printLine = printLine
        report = EnrollmentReport(isDryRun: isDryRun)
        do { admin = try Kubeconfig.load(file) } catch { throw .file(error) }
        do { loop = try Loop() } catch { throw .system(error) }
        do { exchange = try Exchange(loop: loop, credentials: admin, limit: limit) } catch {
            throw .unreachable(server: admin.server, error)
        }
        printLine("\(file): the API server is \(admin.server)")
    }

    /// Waits while the API server is starting: it refuses connections, then requests, and then lacks the custom
    /// resources for a moment. If that lasts, the next request reports it.
    package func awaitServer() {
        let deadline: Instant = loop.now.advanced(by: Self.startLimit)
        var isTold: Bool = false
        while loop.now < deadline, let reason = exchange.reasonToWait() {
            let seconds: Int64 = Self.startLimit.components.seconds
            if !isTold { printLine("waiting up to \(seconds) s for the API server, which may be starting: \(reason)") }
            isTold = true
            usleep(4 * Self.pauseMicroseconds)
        }
    }

    /// Applies the manifest, with rights in the namespaces that `settings` name. Fields that the manifest sets get its
    /// values, even if someone has changed them.
    package func apply(for settings: Configuration.Kubernetes) throws(EnrollmentError) {
        let documents: [Manifest.Document]
        do { documents = try Manifest.documents(for: settings) } catch { throw .file(error) }
        for document in documents { try apply(document) }
    }

    func apply(_ document: Manifest.Document) throws(EnrollmentError) {
        let old: Reply = try send(.get, document.path, to: "read the \(document.name)", mayLack: true)
        // The server cannot check an object whose namespace or definition it lacks.
        if report.isDryRun, old.status == 404 { return record(.created, of: document.name) }
        // Server-side apply: the server reads the YAML, and keeps the fields that are not in it.
        let new: Reply = try send(
            .patch, document.path + "?fieldManager=lbd&force=true",
            body: Request.Body(contentType: "application/apply-patch+yaml", bytes: document.bytes),
            to: "apply the \(document.name)")
        if new.status == 201 {
            record(.created, of: document.name, message: isBrief ? nil : "\(document.name): created")
        } else if Self.content(of: old) != Self.content(of: new) {
            record(.updated, of: document.name, message: "\(document.name): updated")
        } else if !isBrief {
            printLine("\(document.name): up to date")
        }
    }

    /// Records a change of `object`, and prints the `message`. A dry run lists each change instead.
    func record(_ action: EnrollmentReport.Action, of object: String, message: String? = nil) {
        if report.record(action, of: object), report.isDryRun { printLine("\(object): would be \(action.rawValue)") }
        if let message { printResult(message) }
    }

    /// Prints a line that is true only if the changes were made.
    func printResult(_ line: String) { if !report.isDryRun { printLine(line) } }

    /// Prints a warning, and records it.
    package func warn(_ text: String) {
        report.warnings.append(text)
        printLine("warning: \(text)")
    }

    /// An object without what the server changes by itself. Applying a Namespace renews its version each time.
    private static func content(of reply: Reply) -> [UInt8] {
        guard case .object(var members)? = JSONValue(parsing: reply.body) else { return [] }
        let metadata: JSONValue? = members["metadata"]
        members["metadata"] = [
            "labels": metadata?["labels"] ?? .null, "annotations": metadata?["annotations"] ?? .null,
        ]
        members["status"] = nil
        return JSONValue.object(members).bytes
    }

    func delete(_ document: Manifest.Document) throws(EnrollmentError) {
        let reply = try send(.delete, document.path, to: "delete the \(document.name)", mayLack: true)
        if reply.status != 404 { record(.deleted, of: document.name, message: "\(document.name): deleted") }
    }

    /// Makes the definitions of MetalLB's custom resources that the cluster lacks, so that manifests with them can be
    /// applied. MetalLB's own definitions stay as they are. Its `programs`, if they run, get the webhook that they want
    /// to put their certificate into.
    package func define(for programs: MetalLBPrograms?) throws(EnrollmentError) {
        for var document in try Self.documents(in: Manifest.definitions) {
            if let programs, document.name.hasSuffix(" bgppeers.metallb.io") {
                document.bytes = programs.addingWebhook(to: document.bytes)
            }
            if try read(document.name, at: document.path).map(Self.isOurs) ?? true {
                try apply(definition: document)
            } else if !isBrief {
                printLine("\(document.name): kept, because lbd did not create it")
            }
        }
    }

    /// Kubernetes before 1.23 refuses a definition with validation rules. The daemon checks the same itself.
    private func apply(definition: Manifest.Document) throws(EnrollmentError) {
        do throws(EnrollmentError) { try apply(definition) } catch {
            guard case .refused(_, let message) = error, message.contains(Manifest.rulesKey) else { throw error }
            var plain = definition
            plain.bytes = Manifest.withoutRules(definition.bytes)
            try apply(plain)
        }
    }

    /// Whether the definition in an answer is lbd's: it has the label that all of lbd's have. Where MetalLB's
    /// manifest was applied over it, the label stays, and an annotation shows whose it is now.
    private static func isOurs(_ definition: [UInt8]) -> Bool {
        let metadata = JSONValue(parsing: definition)?["metadata"]
        return metadata?["labels"]?["app.kubernetes.io/managed-by"]?.string == "lbd"
            && metadata?["annotations"]?["controller-gen.kubebuilder.io/version"] == nil
    }

    /// The definition of IPAddressPools, if it is not the one that lbd makes where there is none.
    package func foreignDefinition() throws(EnrollmentError) -> JSONValue? {
        let path = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions/ipaddresspools.metallb.io"
        guard let definition = try read("IPAddressPool CRD", at: path) else { return nil }
        return Self.isOurs(definition) ? nil : JSONValue(parsing: definition)
    }

    /// Waits until the namespace `name` is gone, if it is being deleted: nothing can be made in it before.
    package func awaitEnd(ofNamespace name: String) throws(EnrollmentError) {
        let deadline = loop.now.advanced(by: Self.namespaceLimit)
        var isTold = false
        while true {
            let reply = try send(.get, "/api/v1/namespaces/\(name)", to: "read the Namespace \(name)", mayLack: true)
            guard JSONValue(parsing: reply.body)?["status"]?["phase"]?.string == "Terminating" else { return }
            guard loop.now < deadline else { throw .namespaceStays(name) }
            if !isTold { printLine("waiting until the namespace \(name) is deleted") }
            isTold = true
            usleep(Self.pauseMicroseconds)
        }
    }

    /// Waits until the server serves the custom resources: it needs a moment after their definitions were made.
    func awaitDefinitions(_ settings: Configuration.Kubernetes) throws(EnrollmentError) {
        guard !report.isDryRun else { return }
        let deadline = loop.now.advanced(by: Self.definitionLimit)
        for path in Kind.custom.compactMap({ CustomResource.path(of: $0, in: settings.namespace) }) {
            while loop.now < deadline, try send(.get, path, to: "read \(path)", mayLack: true).status == 404 {
                usleep(Self.pauseMicroseconds)
            }
        }
    }

    /// The kubeconfig for the nodes, with the API server `given`. Without that it has the server of the admin's
    /// kubeconfig, with this host's address on the network instead of a loopback address.
    package func kubeconfig(
        server given: ServerURL?, for settings: Configuration.Kubernetes
    ) throws(EnrollmentError) -> NodeKubeconfig {
        let server = if let given { given.text } else { try address() }
        let token = try token()
        var kubeconfig: NodeKubeconfig
        do { kubeconfig = try NodeKubeconfig(admin, server: server, token: token) } catch { throw .system(error) }
        kubeconfig.metalLB = settings.unusualPlace
        switch (try problem(of: kubeconfig), given) {
        case (nil, _): printLine("the nodes' kubeconfig works: the API server is \(server)")
        case (let problem?, nil): throw .notAtAddress(server: server, reason: problem)
        case (let problem?, _):
            warn("the nodes' kubeconfig does not work from here, at \(server): \(problem)")
        }
        return kubeconfig
    }

    // MARK: Steps

    /// The server's URL. A loopback address is replaced with the address from which this host sends by its default
    /// route.
    private func address() throws(EnrollmentError) -> String {
        guard let url = ServerURL(admin.server), let family = url.loopbackFamily else { return admin.server }
        // The family in the kubeconfig first, if it has a default route.
        for family in [family, .ipv4, .ipv6] {
            if let address = try? SourceAddress.byDefaultRoute(family) { return url.on(address).text }
        }
        throw .noAddress(server: admin.server)
    }

    /// Waits until the cluster has made the account's token.
    @discardableResult
    func token() throws(EnrollmentError) -> String {
        let secret = AccountSecret.key
        let deadline = loop.now.advanced(by: Self.tokenLimit)
        var isTold = false
        while true {
            let reply = try send(.get, AccountSecret.path, to: "read the Secret \(secret)")
            if let token = AccountSecret(reply.body)?.token { return token }
            guard loop.now < deadline else {
                throw .noToken(secret: "\(secret)", seconds: Self.tokenLimit.components.seconds)
            }
            if !isTold { printLine("waiting for the service account's token") }
            isTold = true
            usleep(Self.pauseMicroseconds)
        }
    }

    /// Why `kubeconfig` does not work on this host; nil if it does. It also works if lbd's account may not ask for the
    /// version.
    private func problem(of kubeconfig: NodeKubeconfig) throws(EnrollmentError) -> String? {
        do throws(ConnectionError) {
            let exchange = try Exchange(loop: loop, credentials: kubeconfig.credentials)
            let reply = try exchange.send(.get, "/version")
            return [200, 403].contains(reply.status) ? nil : reply.problem
        } catch {
            guard case .unanswered(let reason) = error else { throw .unreachable(server: kubeconfig.server, error) }
            return reason
        }
    }

    /// The JSON of the object or list at `path`; nil if the cluster does not have it. `name` is for messages.
    func read(_ name: String, at path: String) throws(EnrollmentError) -> [UInt8]? {
        let reply = try send(.get, path, to: "read the \(name)", mayLack: true)
        return reply.status == 404 ? nil : reply.body
    }

    /// Sends a request; `action` says in messages what it is for. Status 404 is an error, unless `mayLack` is set.
    func send(
        _ method: Request.Method, _ path: String, body: Request.Body? = nil, to action: String, mayLack: Bool = false
    ) throws(EnrollmentError) -> Reply {
        let reply: Reply
        let option: String = report.isDryRun && method != .get ? (path.contains("?") ? "&" : "?") + "dryRun=All" : ""
        do { reply = try exchange.send(method, path + option, body: body) } catch {
            throw .unreachable(server: admin.server, error)
        }
        switch reply.status {
        case 200..<300: return reply
        case 404 where mayLack: return reply
        case 401: throw .unauthorized(file: file, server: admin.server, message: reply.problem)
        case 403: throw .forbidden(file: file, action: action, message: reply.problem)
        default: throw .refused(action: action, message: reply.problem)
        }
    }
}
