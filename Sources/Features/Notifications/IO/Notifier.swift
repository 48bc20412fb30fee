import Config
import EventLoop
import FeatureAPI
import Model
import Reporting
import System
import Wire

/// The feature that posts incidents to the user's server: it carries out the directives of `NotificationScheduler`.
package final class Notifier: Feature {
    /// The keys in the state file.
    private static let (ledgerKey, addressKey): (String, String) = ("notifications", "notification-server")
    /// How often the server's addresses are renewed, and how often while the file or the resolver fails.
    private static let (lookupPeriod, retryPeriod): (Duration, Duration) = (.seconds(3_600), .seconds(60))

    private unowned let host: any FeatureHost
    private let settings: Configuration.Notifications
    /// Two threads, so that a dead resolver delays no message.
    private let sender: Worker
    private let resolver: Worker
    private var instance: NotificationScheduler
    private var events = Mailbox<NotificationScheduler.Event>()
    private var timer: Timer?
    private var lookupTimer: Timer?
    private var watch: FolderSource?
    private var isLookingUp: Bool = false
    /// Why the file is of no use, and why the last notification was not sent.
    private var problems: (file: String?, sending: String?) {
        didSet { host.report.problem(.notifications, problem) }
    }

    private var problem: String? { (problems.file ?? problems.sending).map { "cannot send notifications: \($0)" } }

    /// A notifier with these settings; nil without any.
    package init?(host: any FeatureHost, _ settings: Configuration.Notifications?) throws(Errno) {
        guard let settings else {
            for key in [Self.ledgerKey, Self.addressKey] where !host.savedTable(key).isEmpty { host.save([:], as: key) }
            return nil
        }
        (self.host, self.settings) = (host, settings)
        (sender, resolver) = (try Worker(loop: host.loop), try Worker(loop: host.loop))
        instance = NotificationScheduler(nodeName: host.view.nodeName, table: host.savedTable(Self.ledgerKey))
        timer = try host.loop.timer { [unowned self] in handle(.timer) }
        lookupTimer = try host.loop.timer(slack: .seconds(1)) { [unowned self] in lookUp() }
        lookUp()
    }

    /// Sends a test message from `node`, and waits for the answer. Returns why that failed; nil if it did not.
    package static func sendTest(_ settings: Configuration.Notifications, from node: String) -> String? {
        do throws(Server.Failure) {
            try Server(settings, isForDaemon: false).send(Notification(testFrom: node), to: [])
            return nil
        } catch {
            return error.text
        }
    }

    /// Sets all incidents, in the order of their ends, and the time in seconds since 1970 began.
    package func updateIncidents(_ incidents: [Incident], nowSeconds: Int) {
        handle(.incidents(incidents, nowSeconds: nowSeconds))
    }

    /// Looks the server up once this node has a network, and follows whether it is cut off.
    package func update(_ changes: Set<ViewPart>) {
        if changes.contains(.networks) { lookUp() }
        if changes.contains(.hosts) { handle(.connected(host.view.connectivity == .connected)) }
    }

    /// Says that notifications are on, and why they fail.
    package var statusPart: @Sendable (inout NodeStatus) -> Void {
        { [problem] status in (status.notifies, status.notificationProblem) = (true, problem) }
    }

    /// Handles what another node says about its notifications.
    package func receive(_ bytes: [UInt8]) -> Bool {
        guard bytes.first == Message.kind, let message = try? Message(bytes) else { return false }
        handle(.received(message))
        return true
    }

    private func handle(_ event: NotificationScheduler.Event) {
        events.append(event)
        while let event = events.begin() {
            for directive in instance.handle(event, at: host.loop.now) { carryOut(directive) }
            events.end()
        }
        // Another node has sent it.
        if !instance.hasNews, problems.sending != nil { problems.sending = nil }
    }

    private func carryOut(_ directive: NotificationScheduler.Directive) {
        switch directive {
        case .send(let notices): send(notices)
        case .probe: send(nil)
        case .post(let message, to: let node):
            let others: [String] = host.view.hosts.filter { $0.value.daemon == .alive }.keys.sorted()
            for name in node.map({ [$0] }) ?? others { host.sendDatagram(message.bytes, to: name) }
        case .lookUp: lookUp()
        case .save(let table): host.save(table, as: Self.ledgerKey)
        case .wake(at: let instant): timer?.arm(at: instant)
        }
    }

    /// Without `notices`, it only connects.
    private func send(_ notices: [Ledger.Notice]?) {
        let (node, known) = (host.view.nodeName, host.savedTable(Self.addressKey))
        sender.run { [settings] () -> Server.Failure? in
            do throws(Server.Failure) {
                let server = try Server(settings)
                let notification = notices.map { notices in
                    Notification(notices, from: node, isTimeSynchronized: WallClock.isSynchronized != false) {
                        Incident.time($0, withZone: true)
                    }
                }
                try server.send(notification, to: known[server.key]?.compactMap { IPAddress($0) } ?? [])
                return nil
            } catch {
                return error
            }
        } completion: { [weak self] failure in
            self?.problems.sending = failure?.text
            if failure == nil, let notices {
                self?.host.report.notifyAndKeep(
                    "sent a notification: \(notices.first?.incident.title ?? "")", .notified)
            }
            self?.handle(failure?.pause.map { .refused(pause: $0) } ?? .finished(isSent: failure == nil))
        }
    }

    /// A folder that is missing now is tried again with the next lookup.
    private func watchFile() {
        let (folder, name) = FilePath.split(settings.urlFile)
        watch = try? host.loop.watch(folder: folder) { [unowned self] changed in
            guard changed == name else { return }
            // A file is often replaced in several steps.
            lookupTimer?.arm(at: host.loop.now.advanced(by: .seconds(1)))
            handle(.urlChanged)
        }
    }

    /// Remembers the server's addresses: the home's DNS server may be among the apps that are down.
    private func lookUp() {
        if watch == nil { watchFile() }
        guard !isLookingUp else { return }
        isLookingUp = true
        resolver.run { [settings] () -> Result<[String: [String]], Server.Failure> in
            Result { () throws(Server.Failure) in
                let server = try Server(settings)
                let addresses: [String] = server.lookUp().map(\.description).sorted()
                return addresses.isEmpty ? [:] : [server.key: addresses]
            }
        } completion: { [weak self] result in
            self?.finishLookup(result)
        }
    }

    private func finishLookup(_ result: Result<[String: [String]], Server.Failure>) {
        isLookingUp = false
        let table: [String: [String]] = (try? result.get()) ?? [:]
        if case .failure(let failure) = result { problems.file = failure.text } else { problems.file = nil }
        if !table.isEmpty, table != host.savedTable(Self.addressKey) { host.save(table, as: Self.addressKey) }
        lookupTimer?.arm(at: host.loop.now.advanced(by: table.isEmpty ? Self.retryPeriod : Self.lookupPeriod))
    }
}
