import EventLoop
import Model
import Wire

/// What users see of the daemon: lines in the journal, and the one line that `systemctl status` shows.
package final class Reporter {
    private let loop: Loop
    private let journal = Journal()
    /// The status line that the service manager was given.
    private(set) var shown = ""
    private var balancerStatus = "starting"
    /// The present problems, in words.
    package private(set) var problems: [Problem: String] = [:]
    private var last: (message: String, at: Instant)?
    /// The record that `last` came from; nil if it came from the Shell.
    private var lastRecord: Record?
    /// The URL of this node's page; nil while there is none.
    package var page: String? { didSet { show() } }
    /// What is down, for the status line; nil if nothing is.
    package var outage: String? { didSet { show() } }
    /// Keeps the lines that people may want to read later.
    package var history: HistoryKeeper?

    /// The parts of the Shell that can have a problem, the worst first. The text of a problem stays at the front of the
    /// status line until it is solved.
    package enum Problem: Int, Comparable {
        case progress
        case settings
        case kubeconfig
        case answering
        case placement
        case pools
        case gossipPort
        case gossipSecret
        case gossipUnreadable
        case peerPassword
        case bgpPort
        case bfdPort
        case state
        case statusSocket
        case dhcp
        case notifications

        /// Orders problems as they are declared.
        package static func < (left: Problem, right: Problem) -> Bool {
            left.rawValue < right.rawValue
        }

        /// The MESSAGE_ID of its line in the journal.
        var messageID: MessageID {
            switch self {
            case .progress: .noProgress
            case .settings: .settingsRefused
            case .kubeconfig: .kubeconfigUnusable
            case .answering: .cannotAnswer
            case .placement: .cannotPlace
            case .pools: .poolsFileUnusable
            case .gossipPort: .gossipPortUnusable
            case .gossipSecret: .gossipSecretUnusable
            case .gossipUnreadable: .gossipUnreadable
            case .peerPassword: .peerPasswordMissing
            case .bgpPort: .bgpPortUnusable
            case .bfdPort: .bfdPortUnusable
            case .state: .stateNotKept
            case .statusSocket: .statusUnavailable
            case .dhcp: .serversUnasked
            case .notifications: .cannotNotify
            }
        }
    }

    /// A reporter without problems.
    package init(loop: Loop) {
        self.loop = loop
    }

    /// Writes a record of the Balancer's to the journal.
    package func record(_ record: Record) {
        let fields = [
            ("LBD_SERVICE", record.service), ("LBD_ADDRESS", record.address), ("LBD_NODE", record.node),
            ("LBD_INTERFACE", record.interface),
        ]
        history?.recordLogLine(record.priority, record.message, record.id)
        send(
            record.priority, record.message, record.id.rawValue,
            fields: fields.compactMap { name, value in value.map { (name, $0) } })
        if record.priority.rawValue <= Record.Priority.warning.rawValue {
            lastRecord = record
        } else if let lastRecord, shortened(lastRecord.message) == last?.message, record.resolves(lastRecord) {
            last = nil
        }
    }

    /// Sets the Balancer's part of the status line.
    package func status(_ text: String) {
        balancerStatus = text
        show()
    }

    /// Reports a problem once, and keeps it in the status line; nil if it is solved.
    package func problem(_ part: Problem, _ text: String?) {
        // Each by itself, so that each keeps its cure in the status line.
        let (old, text) = (problems[part], text.map { shortened($0) })
        guard old != text else { return }
        problems[part] = text
        if let text {
            warn(text, part.messageID)
        } else if let old {
            history?.recordLogLine(.notice, "solved: \(old)", nil)
            send(.notice, "solved: \(old)", MessageID.problemSolved.rawValue)
        }
        show()
    }

    /// Writes a warning that does not belong in the status line, because it passes or nothing depends on it.
    package func warn(_ text: String, _ id: MessageID? = nil) {
        history?.recordLogLine(.warning, text, nil)
        send(.warning, text, id?.rawValue)
    }

    /// Says that the cause of this warning is gone, so that it is no longer the `lastError`.
    package func dismiss(_ warning: String) {
        if last?.message == shortened(warning) { last = nil }
    }

    /// Writes a notice that the history keeps too.
    package func notifyAndKeep(_ text: String, _ id: MessageID) {
        history?.recordLogLine(.notice, text, nil)
        notify(text, id)
    }

    /// Writes a notice, which stays out of the history.
    package func notify(_ text: String, _ id: MessageID) { send(.notice, text, id.rawValue) }

    /// Writes a line that calls for no action.
    package func inform(_ text: String, _ id: MessageID? = nil) {
        send(.info, text, id?.rawValue)
    }

    /// The problems as they are now, the worst first.
    package var problemTexts: [String] { problems.sorted { $0.key < $1.key }.map(\.value) }

    /// The last warning or error; nil if there was none, or it is solved.
    package var lastError: NodeStatus.LastError? {
        last.map { last in
            NodeStatus.LastError(
                message: last.message, secondsAgo: Int(last.at.duration(to: loop.now).components.seconds))
        }
    }

    private func send(
        _ priority: Record.Priority, _ message: String, _ id: String?, fields: [(name: String, value: String)] = []
    ) {
        if priority.rawValue <= Record.Priority.warning.rawValue { last = (shortened(message), loop.now) }
        journal.send(priority: priority.rawValue, message: message, messageID: id, fields: fields)
    }

    private func show() {
        let parts: [String?] = problemTexts + [outage, balancerStatus, page.map { "see \($0)" }]
        let text = parts.compactMap { $0 }.joined(separator: "; ")
        guard text != shown else { return }
        // An error that has left the status line is solved.
        if let message = last?.message, shown.contains(message), !text.contains(message) {
            last = nil
        }
        shown = text
        ServiceManager.status(text)
    }
}
