/// A result of `lbd doctor`. One that reports a problem must have advice; the initializer is private to ensure that.
package struct Finding: Codable, Hashable {
    /// How serious a finding is.
    package enum Level: String, Codable, CaseIterable {
        /// As it should be.
        case fine
        /// Works, but could be better.
        case hint
        /// Could not be checked.
        case unknown
        /// Will or may do harm.
        case warning
        /// Does harm.
        case error

        /// Whether something is wrong.
        package var isWrong: Bool { self == .warning || self == .error }
    }

    /// The topics, in the order in which they are printed.
    enum Topic: String, Codable, CaseIterable {
        case services
        case bypass
        case daemon
        case pools
        case dhcp
        case answers
        case hostAddresses
        case bgp
        case kernel
        case wireless
        case cluster
        case permissions
        case serviceLB
        case firewall
        case gossip
        case clock

        /// The heading for people.
        var title: String {
            switch self {
            case .services: "LoadBalancer Services"
            case .bypass: "Bypass of failed nodes"
            case .daemon: "Daemon"
            case .pools: "Pools and interfaces"
            case .dhcp: "DHCP server"
            case .answers: "ARP and NDP replies"
            case .hostAddresses: "Host addresses"
            case .bgp: "BGP peers"
            case .kernel: "Kernel settings"
            case .wireless: "Wi-Fi"
            case .cluster: "API server"
            case .permissions: "RBAC permissions"
            case .serviceLB: "k3s ServiceLB"
            case .firewall: "Firewall"
            case .gossip: "Other nodes"
            case .clock: "Clock"
            }
        }
    }

    let topic: Topic
    package let level: Level
    /// What was found, a sentence without a full stop.
    package let what: String
    /// What to do; nil only for `fine`. Lines after the first are commands, which are printed without wrapping.
    package let advice: String?

    private init(_ topic: Topic, _ level: Level, _ what: String, _ advice: String?) {
        self.topic = topic
        self.level = level
        self.what = what
        self.advice = advice
    }

    static func fine(_ topic: Topic, _ what: String) -> Finding { Finding(topic, .fine, what, nil) }

    static func hint(_ topic: Topic, _ what: String, advice: String) -> Finding { Finding(topic, .hint, what, advice) }

    /// For a check that was not possible; `advice` says how to make it possible.
    static func unknown(_ topic: Topic, _ what: String, advice: String) -> Finding {
        Finding(topic, .unknown, what, advice)
    }

    static func warning(_ topic: Topic, _ what: String, advice: String) -> Finding {
        Finding(topic, .warning, what, advice)
    }

    static func error(_ topic: Topic, _ what: String, advice: String) -> Finding {
        Finding(topic, .error, what, advice)
    }
}
