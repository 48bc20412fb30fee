import Balancer
import Config
import EventLoop
import FoundationEssentials
internal import Glibc
import KubeWatch
import Reporting
import System
import Wire

/// The connection to the API server. The kubeconfig may appear later than the daemon; when it changes, lbd connects
/// anew.
final class ClusterConnection {
    /// How long to wait after a change of the kubeconfig before reading it: install(1) deletes the file, writes it, and
    /// then changes its owner.
    private static let debounceTime = Duration.milliseconds(200)
    /// How often the kubeconfig is read in any case: a symbolic link may change its target without notice in the
    /// folder.
    private static let pollPeriod = Duration.seconds(60)
    private static let pollSlack = Duration.seconds(5)
    /// How long the API server may be unreachable or refuse the kubeconfig before a new one is fetched.
    private static let rejoinTimeout = Duration.seconds(5)

    /// How many random bytes the Secret gets: as many as MetalLB uses.
    private static let secretBytes = 128

    private let path: String
    private let loop: Loop
    private let report: Reporter
    private var settings: Configuration.Kubernetes
    private let allocation: AllocationPolicy
    private let watchesSecret: Bool
    private let onChange: (Change) -> Void
    private let onOutcome: (UInt64, Outcome) -> Void
    private var watch: FolderSource?
    private var debounceTimer: EventLoop.Timer?
    private var pollTimer: EventLoop.Timer?
    private var credentials: Credentials?
    private var joiner: KubeconfigFetcher?
    private var isFileMissing = false
    private var watchesRoutes = false
    private var acceptance = KubeconfigAcceptance()
    /// Why there is no kubeconfig that works, if lbd-join@.service knows.
    private var advice: String?
    /// The Secret with the key of the gossip.
    var gossipSecret: ObjectKey { settings.gossipSecret }
    private var connection: Connection?

    /// `allocation` and `watchesSecret` decide whether Pods and the Secret of the gossip are watched. Changes in the
    /// cluster go to `onChange`, and the outcomes of writes to `onOutcome`.
    init(
        _ settings: Configuration.Kubernetes, allocation: AllocationPolicy, watchesSecret: Bool, loop: Loop,
        report: Reporter, onChange: @escaping (Change) -> Void, onOutcome: @escaping (UInt64, Outcome) -> Void
    ) {
        self.settings = settings
        self.allocation = allocation
        self.watchesSecret = watchesSecret
        path = settings.kubeconfig
        self.loop = loop
        self.report = report
        self.onChange = onChange
        self.onOutcome = onOutcome
        let (folder, name) = FilePath.split(path)
        do {
            debounceTimer = try loop.timer { [unowned self] in reconnectIfKubeconfigChanged() }
            watch = try loop.watch(folder: folder) { [unowned self] changed in
                if changed == name { debounceTimer?.arm(at: loop.now.advanced(by: Self.debounceTime)) }
            }
        } catch {
            // Not a lasting problem: the kubeconfig is read every `pollPeriod` in any case.
            report.warn("\(error): it may take up to a minute to detect a new kubeconfig")
        }
        pollTimer = try? loop.timer(slack: Self.pollSlack) { [unowned self] in reconnectIfKubeconfigChanged() }
        joiner = try? KubeconfigFetcher(loop: loop) { [unowned self] answer in
            advice = answer
            reconnectIfKubeconfigChanged()
        }
    }

    /// Reads the kubeconfig, and connects anew if it has changed.
    func reconnectIfKubeconfigChanged() {
        pollTimer?.arm(at: loop.now.advanced(by: Self.pollPeriod))
        if access(path, R_OK) != 0, Sandbox.isActive, let objection = Sandbox.objection(toReading: path) {
            return report.problem(.kubeconfig, "no kubeconfig at \(path): \(objection)")
        }
        if access(path, F_OK) != 0, errno == ENOENT { return fetchOrReportMissingKubeconfig() }
        isFileMissing = false
        if access(path, R_OK) != 0, let objection = DaemonUser.objection(toReading: path) {
            return report.problem(.kubeconfig, "\(path): \(objection)")
        }
        do {
            let fresh = try Kubeconfig.load(path)
            guard fresh != credentials else {
                scheduleOrCancelKubeconfigFetch()
                return report.problem(.kubeconfig, advice)
            }
            credentials = fresh
            advice = nil
            acceptance = KubeconfigAcceptance()
            joiner?.schedulePeriodicFetch(after: Self.rejoinTimeout, anew: true)
            connect(fresh)
        } catch {
            // The present connection goes on: the file may be in the middle of an edit.
            report.problem(.kubeconfig, error.diagnostics.first?.description)
        }
    }

    /// Reports the missing kubeconfig. The first time, it has lbd-join@.service try to fetch one instead.
    private func fetchOrReportMissingKubeconfig() {
        if !isFileMissing, let joiner {
            isFileMissing = true
            return joiner.schedulePeriodicFetch(after: .zero, anew: true)
        }
        let advice = advice ?? "run `lbd enroll` on a host where kubectl works, and save its output at this path"
        report.problem(.kubeconfig, "no kubeconfig at \(path): \(advice)")
    }

    /// Has a new kubeconfig fetched while the server does not accept this one, and stops that once it does.
    private func scheduleOrCancelKubeconfigFetch() {
        // Open connections outlive the file.
        guard !isFileMissing else { return }
        guard acceptance.isAccepted else {
            joiner?.schedulePeriodicFetch(after: Self.rejoinTimeout)
            return
        }
        joiner?.stopAfterFirstFetch()
        if advice != nil {
            advice = nil
            report.problem(.kubeconfig, nil)
        }
    }

    /// Sends a write; without a connection it ends as unanswered.
    func sendAPIWrite(_ number: UInt64, _ write: Write) {
        guard let connection else { return onOutcome(number, .unanswered(reason: "there is no kubeconfig")) }
        connection.write(number, write)
    }

    /// Sends a feature's request. Its refusal says nothing about the kubeconfig.
    func sendFeatureRequest(_ call: APICall, completion: @escaping (Reply?) -> Void) {
        if let connection { connection.call(call, completion: completion) } else { completion(nil) }
    }

    /// Creates the Secret of the gossip with the `known` secret, or else with random bytes; without a connection the
    /// write ends as unanswered.
    func createGossipSecret(_ number: UInt64, _ known: [UInt8]?) {
        do {
            // In base64, as in MetalLB's instructions.
            let bytes = try known ?? Array(Data(try Random.bytes(Self.secretBytes)).base64EncodedString().utf8)
            sendAPIWrite(number, .createSecret(Secret(metadata: ObjectMeta(key: gossipSecret), secretKey: bytes)))
        } catch { onOutcome(number, .unanswered(reason: "\(error)")) }
    }

    /// Reads the Secret `name` in the namespace of the pools; the result goes to `onChange`.
    func requestSecret(named name: String) {
        // Nobody waits for the outcome, and no other write has the number 0.
        sendAPIWrite(0, .readSecret(ObjectKey(namespace: settings.namespace, name: name)))
    }

    /// Begins to watch the routes. Further calls do nothing.
    func startWatchingWebRoutes() {
        guard !watchesRoutes else { return }
        watchesRoutes = true
        for kind in Kind.routes { sendAPIWrite(0, .relist(kind)) }
    }

    /// Closes all connections before another byte leaves on them.
    func dropConnections(reason: String) { connection?.dropConnections(reason: reason) }

    private var scope: Client.Configuration {
        var scope = Client.Configuration(
            configMap: ObjectKey(namespace: settings.namespace, name: settings.configMap),
            leaseNamespace: settings.leaseNamespace, metalLBNamespace: settings.namespace, surveysMetalLB: true)
        // The Pods show whether MetalLB's controller runs, which matters for `auto` alone.
        if allocation != .auto { scope.kinds.remove(.pod) }
        scope.kinds.formUnion(Kind.routes)
        scope.secret = settings.gossipSecret
        if watchesSecret { scope.kinds.insert(.secret) }
        return scope
    }

    private func connect(_ credentials: Credentials) {
        do throws(ConnectionError) {
            if let connection {
                if settings != settings.with(credentials.metalLB) {
                    report.warn("MetalLB is in another namespace now: restart lbd", .settingsNeedRestart)
                }
                try connection.use(credentials)
            } else {
                settings = settings.with(credentials.metalLB)
                // The Balancer learns of an unreachable server from the interrupted watches.
                connection = try Connection(
                    loop: loop, credentials: credentials, configuration: scope,
                    onChange: { [unowned self] change in
                        acceptance.recordWatchEvent(change)
                        scheduleOrCancelKubeconfigFetch()
                        onChange(change)
                    },
                    onOutcome: { [unowned self] number, outcome in
                        acceptance.recordWriteOutcome(outcome)
                        scheduleOrCancelKubeconfigFetch()
                        onOutcome(number, outcome)
                    })
            }
            report.problem(.kubeconfig, nil)
        } catch { report.problem(.kubeconfig, "\(error)") }
    }

    /// How many responses and objects of the API server were dropped.
    var droppedCount: UInt64 { connection?.droppedCount ?? 0 }
}
