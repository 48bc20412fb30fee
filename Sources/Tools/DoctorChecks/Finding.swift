import Reporting
import Wire

/// A result of `lbd doctor`. One that reports a problem must have advice; the initializer is private to ensure that.
package struct Finding: Codable, Hashable {
    /// How serious a finding is.
    package enum Level: String, Codable, CaseIterable {
        /// As it should be.
        case fine = "fine"
        /// Works, but could be better.
        case hint = "hint"
        /// Could not be checked.
        case unknown = "unknown"
        /// Will or may do harm.
        case warning = "warning"
        /// Does harm.
        case error = "error"

        /// Whether something is wrong.
        package var isWrong: Bool { self == .warning || self == .error }
    }

    /// The topics, in the order in which they are printed.
    enum Topic: String, Codable, CaseIterable {
        case incidents = "incidents"
        case services = "services"
        case routes = "routes"
        case risks = "risks"
        case rescheduling = "rescheduling"
        case bypass = "bypass"
        case forwards = "forwards"
        case daemon = "daemon"
        case notifications = "notifications"
        case pools = "pools"
        case dhcp = "dhcp"
        case answers = "answers"
        case hostAddresses = "hostAddresses"
        case bgp = "bgp"
        case kernel = "kernel"
        case links = "links"
        case wireless = "wireless"
        case resolver = "resolver"
        case cluster = "cluster"
        case permissions = "permissions"
        case serviceLB = "serviceLB"
        case firewall = "firewall"
        case gossip = "gossip"
        case host = "host"
        case clock = "clock"

        /// The heading for people.
        var title: String {
            switch self {
            case .incidents: "Incidents"
            case .services: "LoadBalancer Services"
            case .routes: "Ingresses and other routes"
            case .risks: "What if I pull this plug?"
            case .rescheduling: "Rescheduling"
            case .bypass: "Bypass of failed nodes"
            case .forwards: "Ports open to the Internet"
            case .daemon: "Daemon"
            case .notifications: "Notifications"
            case .pools: "Pools and interfaces"
            case .dhcp: "DHCP server"
            case .answers: "ARP and NDP replies"
            case .hostAddresses: "Host addresses"
            case .bgp: "BGP peers"
            case .kernel: "Kernel settings"
            case .links: "Network links"
            case .wireless: "Wi-Fi"
            case .resolver: "DNS servers"
            case .cluster: "API server"
            case .permissions: "RBAC permissions"
            case .serviceLB: "k3s ServiceLB"
            case .firewall: "Firewall"
            case .gossip: "Other nodes"
            case .host: "Power, swap and journal"
            case .clock: "Clock"
            }
        }
    }

    let topic: Topic
    package let level: Level
    /// What was found, a sentence without a full stop.
    package let what: String
    /// What to do; nil only for `fine`. A second line is a command, which is printed without wrapping. Both lines are
    /// `printable`, so that a line break in a name cannot pass for a command.
    package let advice: String?
    /// The `id` of the incident that this finding is, or follows from; nil if there is none.
    private(set) var incident: String?

    /// Whether it follows from an incident, which has a finding of its own.
    var isConsequence: Bool { incident != nil && topic != .incidents }

    /// The lines of `advice`.
    package var adviceLines: [String] { (advice ?? "").split(separator: "\n").map(String.init) }

    private init(_ topic: Topic, _ level: Level, _ what: String, _ advice: String?, _ command: String? = nil) {
        self.topic = topic
        self.level = level
        self.what = shortened(what)
        self.advice = advice.map { printable($0) + (command.map { "\n" + printable($0) } ?? "") }
    }

    static func fine(_ topic: Topic, _ what: String) -> Finding { Finding(topic, .fine, what, nil) }

    static func hint(_ topic: Topic, _ what: String, advice: String, command: String? = nil) -> Finding {
        Finding(topic, .hint, what, advice, command)
    }

    /// For a check that was not possible; `advice` says how to make it possible.
    static func unknown(_ topic: Topic, _ what: String, advice: String, command: String? = nil) -> Finding {
        Finding(topic, .unknown, what, advice, command)
    }

    /// For a check that needs the daemon's current view of the cluster.
    static func unchecked(_ topic: Topic, _ subject: String) -> Finding {
        .unknown(
            topic, "not checked \(subject): this node's view of the cluster is incomplete or out of date",
            advice: "See the daemon and API server sections.")
    }

    static func warning(_ topic: Topic, _ what: String, advice: String, command: String? = nil) -> Finding {
        Finding(topic, .warning, what, advice, command)
    }

    static func error(_ topic: Topic, _ what: String, advice: String, command: String? = nil) -> Finding {
        Finding(topic, .error, what, advice, command)
    }

    /// The same as a part of `incident`.
    func belonging(to incident: Incident?) -> Finding {
        var finding: Finding = self
        finding.incident = incident?.id
        return finding
    }

    /// The same as a hint, because its `subject` is in a `state` such as "in maintenance".
    func expected(as state: String, subject: String = "The app") -> Finding {
        .hint(topic, what, advice: "\(subject) is \(state), so this raises no alarm.")
    }

    /// The line for `rest`, which are not listed and have one level. It is a consequence only if all of them are.
    static func summary(of rest: ArraySlice<Finding>, _ what: String, advice: String) -> Finding? {
        guard let first = rest.first else { return nil }
        var finding = Finding(first.topic, first.level, what, first.level == .fine ? nil : advice)
        finding.incident = rest.allSatisfy(\.isConsequence) ? first.incident : nil
        return finding
    }
}
