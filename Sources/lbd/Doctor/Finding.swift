/// A result of `lbd doctor`. One that reports a problem must have advice; the initializer is private to ensure that.
struct Finding: Codable, Hashable {
    /// How serious a finding is.
    enum Level: String, Codable, CaseIterable {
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
        var isWrong: Bool { self == .warning || self == .error }
    }

    /// The topics, in the order in which they are printed.
    enum Topic: String, Codable, CaseIterable {
        case services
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
            case .daemon: "The daemon on this node"
            case .pools: "Pools and interfaces"
            case .dhcp: "The network's DHCP server"
            case .answers: "Who answers for the addresses"
            case .hostAddresses: "The hosts' own addresses"
            case .bgp: "The routers that speak BGP"
            case .kernel: "The kernel's settings"
            case .wireless: "WiFi"
            case .cluster: "The API server"
            case .permissions: "What lbd may do in the cluster"
            case .serviceLB: "k3s's own load balancer"
            case .firewall: "Firewall"
            case .gossip: "The other nodes"
            case .clock: "The clock"
            }
        }
    }

    let topic: Topic
    let level: Level
    /// What was found, a sentence without a full stop.
    let what: String
    /// What to do; nil only for `fine`. Lines after the first are commands, which are printed without wrapping.
    let advice: String?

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
