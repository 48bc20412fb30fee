import Wire

/// What a node publishes about its network, in its Lease's annotation `lbd.io/addresses`: the addresses of its usable
/// interfaces with their prefix lengths, ascending and joined by commas, then words:
///
/// - `named` where one of those interfaces was named in the settings and so also announces addresses outside its
///   subnet; `unnumbered` where one of the named ones has no address of IPv4
/// - `preferred` where this node is to come before others, and `wireless` where it is to come after those with a cable
/// - `returning`, in the gossip alone, where this node comes after all others for now
/// - `shutdown` where its host is shutting down
/// - `kube-proxy` where the node's kube-proxy is healthy, and `!kube-proxy` where it is not
/// - `defect:rules` or another `Defect`
/// - `no-pod-routes` where it has lost the routes to its own pods, or to those of all other nodes
/// - `local` where it cannot deliver in general, but still can to its own pods
/// - in the gossip alone: `current` or `stale` for its view of the cluster, `pods` where addresses are to follow the
///   pods, and `handover` where it can give and take open connections
/// - in the gossip alone: `grace` where it waits for a stalled owner and yields after a partition, and
///   `*dc:a6:32:00:00:01` for each MAC address with which others may reply for it while it is stalled
/// - `no-gateway`, in the Lease alone, while neither its gateway nor some other node replies
/// - `eth0:192.168.2.140/32` for an address on that interface besides the node's own
/// - `@eth0` for an interface that an L2Advertisement chooses
/// - `-blackberry`, in the gossip alone, for a live node from which this one receives no gossip; `-` for all
/// - `=192.168.2.10` for an address of `hostAddresses` whose check passes there, `^` where it is starting, `~` where it
///   fails
/// - those of its `ShareOffer`, while a Service asks for a share
///
/// The Lease has one word more, the `AttributesVersion` under which the gossip has published the same. For example
/// `192.168.2.11/24,fd00::11/64,named,kube-proxy,edition:9f3a.4`.
package struct NodeAttributes: Hashable, Sendable {
    /// How up to date a node's view of the cluster is.
    package enum View: String, Sendable { case current = "current", stale = "stale" }

    private static let namedWord = "named"
    private static let unnumberedWord = "unnumbered"
    private static let preferredWord = "preferred"
    private static let wirelessWord = "wireless"
    private static let returningWord = "returning"
    private static let shutdownWord = "shutdown"
    private static let proxyWord = "kube-proxy"
    private static let localWord = "local"
    private static let podsWord = "pods"
    private static let handoverWord = "handover"
    private static let graceWord = "grace"
    private static let noGatewayWord = "no-gateway"
    private static let noPodRoutesWord = "no-pod-routes"
    private static let macMark: Character = "*"
    private static let defectMark = "defect:"
    private static let unhealthyMark: Character = "!"
    private static let interfaceMark: Character = "@"
    private static let unreachableMark: Character = "-"
    private static let verdictMarks: [Character: CheckResult.Verdict] = ["=": .passes, "^": .starting, "~": .fails]

    /// The addresses with their prefix lengths.
    package var prefixes: [Prefix] = []
    /// The interface of each address that the node has besides its own.
    package var leftoverInterfaces: [Prefix: String] = [:]
    /// The names of its interfaces that L2Advertisements choose.
    package var chosenInterfaces: Set<String> = []
    /// The live nodes from which it receives no gossip.
    package var unreachableNodes: Set<String> = []
    /// The addresses in its `hostAddresses`, and the results of their checks.
    package var hostAddresses: [IPAddress: CheckResult.Verdict] = [:]
    /// An interface was named in the settings.
    package var hasNamedInterface = false
    /// One of the named interfaces has no IPv4 address: it is there to announce addresses that are in no node's subnet.
    package var hasUnnumberedInterface = false
    /// The node's settings say that it comes first.
    package var isPreferred = false
    /// Only wireless interfaces connect it to the pools' networks, and its settings say that this counts.
    package var isWireless = false
    /// The node was cut off until just now and takes nothing over yet, serves from memory, or has just booted. The
    /// other nodes must not wait for it.
    package var isReturning = false
    /// Its host is shutting down, so its pods are about to stop.
    package var isShuttingDown = false
    /// The state of its kube-proxy; nil if that is not known, as with a `defect`, or there is none in the cluster.
    package var kubeProxy: KubeProxy?
    /// Why it cannot deliver traffic, if that is not just kube-proxy's health.
    package var defect: Defect?
    /// Whether it can deliver to its own pods although `canDeliver` is false.
    package var servesOwnPods = false
    /// nil in a Lease, and without a cluster.
    package var view: View?
    /// Its settings say that nodes with an endpoint come first.
    package var followsPods = false
    /// Whether it can hand over and receive open connections.
    package var supportsHandover = false
    /// Whether it waits for a stalled owner, and yields after a partition. Only the gossip says so.
    package var waitsForStalledOwner = false
    /// The MAC addresses with which it announces; empty if its addresses are not to wait for a stalled daemon.
    package var macAddresses: [MACAddress] = []
    /// Neither its gateway nor some other node replies, so it may be behind a dead uplink.
    package var lacksGateway = false
    /// It has lost the routes to its own pods, or to those of all other nodes.
    package var hasLostPodRoutes = false
    /// Whether it can be a share node for other nodes' addresses; nil while no Service asks for a share.
    package var shareOffer: ShareOffer?
    /// Nothing is known of its network: it counts as able to announce any address.
    package var hasUnknownNetworks = false

    /// The `unreachableNodes` of a node that receives gossip from no other.
    package static let allNodes: Set = [""]

    /// A node that publishes nothing about its network, like MetalLB's speakers.
    package static let unknownNetworks: NodeAttributes = {
        var attributes = NodeAttributes(prefixes: [], hasNamedInterface: false)
        attributes.hasUnknownNetworks = true
        return attributes
    }()

    /// A node that has no network to announce on.
    package static let noNetwork = NodeAttributes(prefixes: [], hasNamedInterface: false)

    /// A node in these networks.
    package init(prefixes: [Prefix], hasNamedInterface: Bool, isPreferred: Bool = false, isWireless: Bool = false) {
        self.prefixes = prefixes
        self.hasNamedInterface = hasNamedInterface
        self.isPreferred = isPreferred
        self.isWireless = isWireless
    }

    /// Reads the annotation; words that it does not know, of a newer daemon, are skipped.
    package init(_ text: String) {
        let words = text.split(separator: ",")
        shareOffer = ShareOffer(among: words)
        for var word in words {
            // 0.7 gossips the mark in front of each address instead.
            if word.first == Self.unhealthyMark {
                kubeProxy = .silent
                word.removeFirst()
            } else if word == Self.proxyWord {
                kubeProxy = .healthy
            }
            if let verdict = word.first.flatMap({ Self.verdictMarks[$0] }) {
                if let address = IPAddress(word.dropFirst()) { hostAddresses[address] = verdict }
                continue
            }
            switch word {
            case _ where word.first == Self.interfaceMark: chosenInterfaces.insert(String(word.dropFirst()))
            case _ where word.first == Self.unreachableMark: unreachableNodes.insert(String(word.dropFirst()))
            case _ where word.first == Self.macMark:
                if let address = MACAddress(word.dropFirst()) { macAddresses.append(address) }
            case _ where word.hasPrefix(Self.defectMark):
                defect = Defect(rawValue: String(word.dropFirst(Self.defectMark.count))) ?? .other
            case View.current.rawValue: view = .current
            case View.stale.rawValue: view = .stale
            case Self.localWord: servesOwnPods = true
            case Self.podsWord: followsPods = true
            case Self.handoverWord: supportsHandover = true
            case Self.graceWord: waitsForStalledOwner = true
            case Self.noGatewayWord: lacksGateway = true
            case Self.noPodRoutesWord: hasLostPodRoutes = true
            case Self.namedWord: hasNamedInterface = true
            case Self.unnumberedWord: hasUnnumberedInterface = true
            case Self.preferredWord: isPreferred = true
            case Self.wirelessWord: isWireless = true
            case Self.returningWord: isReturning = true
            case Self.shutdownWord: isShuttingDown = true
            default:
                if let prefix = Prefix(word) { prefixes.append(prefix) } else { parseLeftoverAddressInterface(word) }
            }
        }
        if defect != nil { kubeProxy = nil }
    }

    /// The text in the annotation and in the gossip.
    package var text: String {
        let words = [
            (hasNamedInterface, Self.namedWord), (hasUnnumberedInterface, Self.unnumberedWord),
            (isPreferred, Self.preferredWord), (isWireless, Self.wirelessWord), (isReturning, Self.returningWord),
            (isShuttingDown, Self.shutdownWord), (kubeProxy == .healthy && canDeliver, Self.proxyWord),
            (kubeProxy == .silent, String(Self.unhealthyMark) + Self.proxyWord),
            (defect != nil, Self.defectMark + (defect?.rawValue ?? "")), (view != nil, view?.rawValue ?? ""),
            (followsPods, Self.podsWord), (supportsHandover, Self.handoverWord), (servesOwnPods, Self.localWord),
            (waitsForStalledOwner, Self.graceWord), (lacksGateway, Self.noGatewayWord),
            (hasLostPodRoutes, Self.noPodRoutesWord),
        ]
        let networks = prefixes.map(\.description)
        let chosen = chosenInterfaces.sorted().map { String(Self.interfaceMark) + $0 }
        let unreachable = unreachableNodes.sorted().map { String(Self.unreachableMark) + $0 }
        let parts: [[String]] = [
            networks, words.filter(\.0).map(\.1), interfaceWords, chosen, unreachable, hostWords,
            shareOffer?.words ?? [], macAddresses.map { "\(Self.macMark)\($0)" },
        ]
        return parts.joined().joined(separator: ",")
    }

    private var hostWords: [String] {
        let marks = Dictionary(uniqueKeysWithValues: Self.verdictMarks.map { ($0.value, $0.key) })
        return hostAddresses.sorted { $0.key < $1.key }.map { address, verdict in "\(marks[verdict] ?? "~")\(address)" }
    }

    /// The same with as many networks as fit into `length` bytes of text: the `important` ones, in that order.
    package func truncatingNetworks(toBytes length: Int, keeping important: [Prefix]) -> NodeAttributes {
        var attributes = self
        attributes.prefixes = []
        for prefix in important where prefixes.contains(prefix) && !attributes.prefixes.contains(prefix) {
            attributes.prefixes.append(prefix)
            if attributes.text.utf8.count > length { attributes.prefixes.removeLast() }
        }
        attributes.prefixes.sort()
        return attributes
    }

    /// Whether traffic through it reaches the pods, as far as that is known.
    package var canDeliver: Bool { kubeProxy != .silent && defect == nil }

    /// Whether it can announce no address at all.
    package var hasNoNetwork: Bool { prefixes.isEmpty && !hasNamedInterface && !hasUnknownNetworks }

    /// Whether it receives gossip from the node `name`.
    package func receivesGossip(from name: String) -> Bool {
        unreachableNodes != Self.allNodes && !unreachableNodes.contains(name)
    }

    /// Nodes with a smaller rank come first.
    package var rank: Int { (isReturning ? 4 : 0) + (isPreferred ? 0 : 2) + (isWireless ? 1 : 0) }

    /// Whether one of the node's interfaces is in the subnet of `address`.
    package func mayHaveSubnet(containing address: IPAddress) -> Bool {
        hasUnknownNetworks || prefixes.contains { $0.contains(address) }
    }
}
