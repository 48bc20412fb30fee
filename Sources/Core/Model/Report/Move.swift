public import KubeWatch
public import Wire

/// Addresses that got another owner at the same time and for the same reason, as one node sees it.
public struct Move: Hashable, Sendable {
    /// Why the old owner does not announce them any more. The raw value is for programs.
    public enum Reason: String, CaseIterable, Hashable, Sendable {
        /// There was no owner.
        case new = "new"
        /// No Service has the address any more.
        case unneeded = "unneeded"
        /// The old owner's daemon was stopped.
        case stopped = "stopped"
        /// The old owner is unreachable.
        case silent = "silent"
        /// The old owner has lost its network there.
        case network = "network"
        /// The old owner's Node object excludes it from announcing.
        case barred = "barred"
        /// The old owner's kube-proxy is unhealthy.
        case kubeProxy = "kube-proxy"
        /// The old owner has another `Defect`.
        case defect = "defect"
        /// The old owner has no ready endpoint, and the new one has.
        case pod = "pod"
        /// The new owner is back from a short outage, and its kube-proxy knows the clients' pods.
        case affinity = "affinity"
        /// The old owner has no endpoint that could serve the address.
        case endpoint = "endpoint"
        /// The old owner's check for an address of `hostAddresses` fails.
        case check = "check"
        /// Nothing is known against the old owner: the new one comes first in the order, or both had taken the address.
        case order = "order"

        /// What is wrong with the old owner, in words that follow its name.
        fileprivate var words: String {
            switch self {
            case .new, .unneeded: "no longer has it"
            case .stopped: "was stopped"
            case .silent: "is unreachable"
            case .network: "has lost its network"
            case .barred: "is excluded by its Node object"
            case .kubeProxy: "has no healthy kube-proxy"
            case .defect: "cannot deliver traffic"
            case .pod: "has none of its ready pods"
            case .affinity: "gave it back for session affinity"
            case .endpoint: "no longer has an endpoint for it"
            case .check: "fails its health check"
            case .order: "ranks lower in the election"
            }
        }
    }

    /// The most addresses that `description` names.
    private static let namedCount = 8

    /// Ascending; never empty.
    public var addresses: [IPAddress]
    /// The Services that have them, ascending; none for addresses of `hostAddresses`.
    public var services: [ObjectKey]
    /// The old owner; nil if there was none.
    public var from: String?
    /// The new owner; nil if there is none.
    public var to: String?
    /// Why.
    public var reason: Reason
    /// When this node learnt of it.
    public var at: Instant
    /// How long no node had heard from the old owner when the new one took over; nil for any other reason.
    public var silence: Duration?
    /// Whether only the daemon of a `silent` owner has failed.
    public var isHostReachable = false

    /// A value with these fields.
    package init(
        addresses: [IPAddress], services: [ObjectKey], from: String? = nil, to: String? = nil, reason: Reason,
        at: Instant, silence: Duration? = nil
    ) {
        (self.addresses, self.services, self.from, self.to, self.reason) = (addresses, services, from, to, reason)
        (self.at, self.silence) = (at, silence)
    }

    /// The move in words.
    public var description: String {
        guard let to else { return "stopped announcing \(subject): no Service uses it" }
        guard let from else { return "\"\(to)\" announces \(subject)" }
        let verb = [.new, .unneeded, .stopped, .pod, .affinity, .order].contains(reason) ? "moved" : "failed over"
        let words = reason == .silent && isHostReachable ? "replies, but its lbd is silent" : reason.words
        return "\(subject) \(verb) from \"\(from)\" to \"\(to)\": \"\(from)\" \(words)"
    }

    /// ` of "a/b", "c/d"`: the `services` after their address in a message. An address of `hostAddresses` has none, and
    /// one that was inherited from the previous daemon may have none any more.
    package static func messageSuffix(namingServices services: [ObjectKey]) -> String {
        services.isEmpty ? "" : " of " + services.map { "\"\($0)\"" }.joined(separator: ", ")
    }

    private var subject: String {
        let names = addresses.prefix(Self.namedCount).map(\.description).joined(separator: ", ")
        let rest = addresses.count - Self.namedCount
        guard addresses.count > 1 else { return names + Self.messageSuffix(namingServices: services) }
        return "\(addresses.count) addresses (\(names)\(rest > 0 ? " and \(rest) more" : ""))"
    }
}
