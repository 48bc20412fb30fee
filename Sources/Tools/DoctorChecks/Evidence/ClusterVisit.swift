import ClusterSetup
import Config
import Crypto
import EventLoop
import KubeWatch
import Model
import System
import Wire

/// Asks the API server a few things with the daemon's own credentials: whether it answers, what time it has, what lbd
/// may do, and which Services have addresses of nodes.
struct ClusterVisit {
    /// How long to wait for a single answer.
    private static let timeout = Duration.seconds(4)
    /// How many permissions are asked for at once. With HTTP/1.1, each takes a connection.
    private static let batchSize = 16
    /// How many Services are looked at.
    static let serviceLimit = 500

    /// How far the API server could be reached.
    private(set) var way: ClusterCheck.Way
    /// How long the client certificate is still valid, in seconds; nil if there is none.
    private(set) var certificateSecondsLeft: Int?
    /// How far this node's clock is ahead of the server's, in seconds; nil if the server did not give its time.
    private(set) var clockDifferenceSeconds: Int?
    /// Such as `v1.34.3+k3s1`; nil if the server did not say.
    private(set) var serverVersion: String?
    /// What the server said about each permission.
    private(set) var verdicts: [PermissionCheck.Verdict] = []
    /// Why not all permissions were asked for; nil if they were.
    private(set) var reason: String?
    /// The addresses in the status of each Service of type LoadBalancer, by `NAMESPACE/NAME`; nil if it is not known.
    private(set) var ingresses: [String: [IPAddress]]?

    /// The LoadBalancer Services among the first `serviceLimit`; nil if they were not asked for, or not listed.
    private(set) var listed: [ServicesCheck.Listed]?
    /// The first `serviceLimit` Services, with their endpoints if those could be listed.
    private(set) var routing = Routing()
    /// Whether rescheduling is switched on.
    private(set) var reschedules = false
    /// The nodes with lbd's taint.
    private(set) var tainted: [String] = []

    /// Whether the cluster has IPAddressPools.
    private(set) var hasPools = false
    /// Whether MetalLB runs.
    private(set) var hasMetalLB = false
    /// What the Nodes and Services show of k3s's ServiceLB; nil if they are not known.
    private(set) var k3s: K3sCluster?

    private let deadline: Instant
    private let listsServices: Bool

    /// Asks the API server, with the kubeconfig that `configuration` names. No question begins after `deadline`. Other
    /// sources of `loop` run in the meantime. `listsServices` says whether `listed` is needed. A server that
    /// `isStarting`, according to the daemon, is not asked for permissions, since it denies some that lbd has.
    init(
        _ configuration: Configuration, loop: Loop, deadline: Instant, listsServices: Bool = false,
        isStarting: Bool = false
    ) {
        self.deadline = deadline
        self.listsServices = listsServices
        let path = configuration.kubernetes.kubeconfig
        way = .noKubeconfig(path: path)
        reason = "the API server was not queried"
        guard configuration.kubernetes.isEnabled, File.exists(path) else { return }
        if let objection = DaemonUser.objection(toReading: path) {
            way = .unusable(problem: "\(path): \(objection)")
            return
        }
        let credentials: Credentials
        do { credentials = try Kubeconfig.load(path) } catch {
            way = .unusable(problem: error.diagnostics.first?.description ?? "\(error)")
            return
        }
        for file in credentials.files {
            guard let objection = DaemonUser.objection(toReading: file.path) else { continue }
            way = .unusable(problem: "\(path): \(file.key): \(objection)")
            return
        }
        certificateSecondsLeft = Self.secondsLeft(of: credentials.identity)
        let exchange: Exchange
        do { exchange = try Exchange(loop: loop, credentials: credentials, limit: Self.timeout) } catch {
            way = .unusable(problem: "\(path): \(error)")
            return
        }
        var configuration = configuration
        configuration.kubernetes = configuration.kubernetes.with(credentials.metalLB)
        knock(exchange, server: credentials.server)
        if isStarting { way = way.whileStarting }
        guard way.isOpen else { return }
        fetchServices(exchange, loop: loop)
        detectMetalLB(exchange, loop: loop, in: configuration.kubernetes.namespace)
        // Last, since these are many requests, and a slow server must not keep the doctor from finding an outage.
        checkPermissions(exchange, loop: loop, configuration)
    }

    private mutating func detectMetalLB(_ exchange: Exchange, loop: Loop, in namespace: String) {
        guard loop.now < deadline, let path = CustomResource.path(of: .ipAddressPool, in: namespace) else { return }
        if let pools = try? exchange.send(.get, path) {
            hasPools = CustomResource.list(of: .ipAddressPool, in: pools.body)?.isEmpty == false
        }
        guard let pods = try? exchange.send(.get, "/api/v1/namespaces/\(namespace)/pods"), pods.status == 200,
            let list = JSONValue(parsing: pods.body)
        else { return }
        hasMetalLB = list["items"]?.elements.contains(where: MetalLBPrograms.isMetalLB) ?? false
    }

    private mutating func knock(_ exchange: Exchange, server: String) {
        do throws(ConnectionError) {
            let reply = try exchange.send(.get, "/version")
            serverVersion = JSONValue(parsing: reply.body)?["gitVersion"]?.string
            clockDifferenceSeconds = reply.dateSeconds.map { WallClock.now - $0 }
            way =
                switch reply.status {
                // A 403 is fine, too: lbd's account need not be allowed to ask for the version.
                case 200, 403: .reached(server: server)
                case 401: .unauthorized(server: server, problem: reply.problem)
                case 503: .starting(server: server, problem: reply.problem)
                default: .refused(server: server, problem: reply.problem)
                }
        } catch {
            way = .unreachable(server: server, reason: "\(error)")
        }
    }

    private mutating func checkPermissions(_ exchange: Exchange, loop: Loop, _ configuration: Configuration) {
        reason = "the API server is too slow"
        guard loop.now < deadline else { return }
        do {
            let exists = try exchange.send([APICall(.get, "/apis/metallb.io"), .rescheduling])
                .map { try $0.get().status == 200 }
            reschedules = exists[1]
            let usual = try Manifest.permissions(for: configuration, hasMetalLBResources: exists[0])
            let permissions = try usual + (reschedules ? Manifest.reschedulingPermissions() : [])
            for first in stride(from: 0, to: permissions.count, by: Self.batchSize) {
                guard loop.now < deadline else { return }
                let batch = permissions[first...].prefix(Self.batchSize)
                for (permission, result) in zip(batch, exchange.send(batch.map(\.review))) {
                    let reply = try result.get()
                    guard (200..<300).contains(reply.status), let isAllowed = Permission.isAllowed(reply.body) else {
                        reason = reply.status < 300 ? "the response is malformed" : reply.problem
                        return
                    }
                    verdicts.append(PermissionCheck.Verdict(permission: permission, isAllowed: isAllowed))
                }
            }
            reason = nil
        } catch {
            reason = "\(error)"
        }
    }

    private mutating func fetchServices(_ exchange: Exchange, loop: Loop) {
        guard loop.now < deadline, let reply = try? exchange.send(.get, "/api/v1/services?limit=\(Self.serviceLimit)"),
            reply.status == 200, let services = JSONValue(parsing: reply.body)?["items"]?.elements
        else { return }
        let slices = slices(exchange)
        routing.slices = slices ?? EndpointSlices()
        for service in Service.list(in: reply.body) { routing.services[service.metadata.key] = service }
        if listsServices {
            listed = ServiceList.read(services, slices: slices, nowSeconds: reply.dateSeconds ?? WallClock.now)
        }
        if loop.now < deadline, let nodes = try? exchange.send(.get, "/api/v1/nodes") {
            k3s = K3sCluster(nodeList: nodes.body, services: services)
            tainted = Node.list(in: nodes.body).filter(\.isTainted).map(\.metadata.key.name)
        }
        ingresses = [:]
        for service in services where service["spec"]?["type"]?.string == "LoadBalancer" {
            guard let metadata = service["metadata"], let namespace = metadata["namespace"]?.string,
                let name = metadata["name"]?.string
            else { continue }
            let ingress = service["status"]?["loadBalancer"]?["ingress"]?.elements ?? []
            ingresses?["\(namespace)/\(name)"] = ingress.compactMap { $0["ip"]?.string.flatMap { IPAddress($0) } }
        }
    }

    /// All EndpointSlices; nil if there are too many, or the server does not list them.
    private func slices(_ exchange: Exchange) -> EndpointSlices? {
        // Kubernetes 1.20 has only the second.
        for version in ["v1", "v1beta1"] {
            let path = "/apis/discovery.k8s.io/\(version)/endpointslices?limit=\(2 * Self.serviceLimit)"
            guard let reply = try? exchange.send(.get, path) else { return nil }
            if reply.status == 200 { return EndpointSlices(list: reply.body) }
        }
        return nil
    }

    private static func secondsLeft(of identity: Credentials.Identity) -> Int? {
        guard case .certificate(let certificate, key: _) = identity else { return nil }
        let pem: [UInt8]?
        switch certificate {
        case .text(let text): pem = Array(text.utf8)
        case .file(let path): pem = try? File.read(path, limit: 1 << 20)
        }
        return pem.flatMap { Certificate.end(ofPEM: $0) }.map { $0 - WallClock.now }
    }
}
