import ARP
import BGP
import DHCP
import Heartbeat
import KubeWatch
import Model
import NetLink
import SWIM
import Wire

@testable import Allocation
@testable import Balancer
@testable import Discovery
@testable import PortMapping

/// One node's daemon: the Balancer, the gossip, the heartbeats and the ARP announcer, and the state that its Shell and
/// its connections would have.
final class Daemon {
    /// A write on its way out of the process.
    struct Outgoing {
        var connection: Int
        var id: WriteID
        var write: Write
    }

    /// What comes in from outside.
    enum Input {
        case balancer(Balancer.Event)
        case gossip(SWIM.Event)
        case frame(ArraySlice<UInt8>)
        case routing(BGP.Event)
        case dhcp(DHCP.Client.Event)
        case bypass(BypassShell.Completion)
        case mover(MoverShell.Event)
        case forwards(MapperShell.Talk)
    }

    /// A datagram that has come to the gossip's port.
    struct Datagram {
        var messages: [SWIM.Message]
        var source: SocketAddress
        var sentAt: Instant
    }

    /// The timers of a daemon, by the parts that they wake.
    enum Clock: Int, CaseIterable {
        case balancer
        case beats
        case gossip
        case announcer
        case resolver
        case prober
        case speaker
        case dhcp
        case bypass
        case mover
        case mapper
    }

    /// The port of the gossip.
    static let port: UInt16 = 7946
    /// The interface that clients are on.
    static let interfaceIndex: UInt32 = 2
    /// How many datagrams wait in a socket: a receive buffer of 208 KiB (net.core.rmem_default) of small ones.
    private static let socketLimit = 256

    /// Two hosts may have the same name.
    var name: String
    let index: Int
    /// Other programs may have put more there.
    lazy var interfaceAddresses = Prefix("\(address)/24").map { [$0] } ?? []
    var balancer: Balancer.LoadBalancer?
    /// Whether the daemon assigns addresses to Services.
    var isLeader: Bool { balancer?.allocation.allocator.isLeader ?? false }
    /// Whether the daemon holds the leader's Lease.
    var holdsLease: Bool { balancer?.allocation.allocator.leadership.holdsLease ?? false }
    /// Whether there is a Balancer. Comparing that with nil would copy all of it, millions of times.
    var isAlive = false
    var events = Mailbox<Balancer.Event>()
    /// Whether the Balancer had begun after its last event.
    var hasBegun = false
    /// Counts the processes; what belongs to an earlier one is void.
    var process = 0

    // MARK: The connections to the API server

    /// Counts the connections; a write of an earlier one does not leave any more.
    var connection = 0
    /// The number of each kind's watch; the pending events of an earlier watch are dropped.
    var streams: [Kind: Int] = [:]
    var openStreams: Set<Kind> = []
    var lastWatchEventAt: [Kind: Instant] = [:]
    var unreachableUntil = Instant.zero
    /// Writes without an outcome yet.
    var underWay: Set<WriteID> = []
    var unflushed: [Outgoing] = []
    /// The objects that the daemon knows from its watches.
    var known: [Kind: Set<ObjectKey>] = [:]

    // MARK: The gossip, the heartbeats and the LAN

    /// Its part in the gossip, once it knows its interfaces.
    var gossip: SWIM.GossipProtocol?
    var gossipEvents = Mailbox<SWIM.Event>()
    var memberDiscovery = MemberDiscovery(node: "", port: Daemon.port, families: [.ipv4], remembered: [:], at: .zero)
    /// Whether ARP replies and announcements are suspended.
    var isMuted = false
    /// Whether something drops its ARP replies and announcements without its knowing.
    var isARPBlocked = false
    var failureDetector: Heartbeat.FailureDetector?
    var heartbeatEvents = Mailbox<Heartbeat.Event>()
    /// Whether it stays out of the gossip because of a duplicate node name.
    var isWithdrawn = false
    var isWireless = false
    /// Whether it has a second interface without a gateway, such as a container's bridge.
    var hasBridge = false
    /// The port's socket.
    private(set) var socket: [Datagram] = []
    /// Its ARP announcer, which refreshes as by default.
    var announcer = ARP.Announcer(refreshInterval: .seconds(60))
    var resolver = ARP.Resolver()
    var prober = ARP.Prober()
    var dhcp = DHCP.Client()
    var dhcpEvents = Mailbox<DHCP.Client.Event>()
    /// Its BGP session with the router, once one is configured, and the routes that it advertises.
    var speaker: BGP.Session?
    var speakerEvents = Mailbox<BGP.Event>()
    var peering: Peering?
    var routes: [Prefix: BGP.Path]?
    /// nil unless the scenario has pods.
    var bypass: BypassShell?
    /// Set by a `ReschedulingRun`.
    var rescheduler: ReschedulerShell?
    /// nil without a cluster.
    var mover: MoverShell?
    /// nil unless the scenario has port forwards.
    var mapper: MapperShell?
    /// nil unless the scenario has the oracle.
    var reporter: ReporterShell?
    /// Whether it has taken over from the process before it.
    var hasInherited = false
    /// The addresses that it announces, and since when.
    var claims: [ScopedAddress: Instant] = [:]

    // MARK: The process

    var frozenUntil: Instant?
    /// When it last froze or lost its link; nil if it knew no peer, or was not announcing anyway. And when it came
    /// back, until it receives something that was sent since.
    var awaySince: Instant?
    var backSince: Instant?
    /// Since when it runs, unless it is frozen.
    var awakeSince = Instant.zero
    /// When it was last frozen.
    var frozenAt: Instant?
    /// What waits for a frozen process.
    var inbox: [Input] = []
    var missedTimers: Set<Clock> = []
    var wakeGenerations = Clock.allCases.map { _ in 0 }

    // MARK: What outlives the process

    /// The state saved on disk.
    var saved: Saved?
    var host = ReportingHost()
    var savedForwards = SavedForwards()
    var remembered: [String: SocketAddress] = [:]
    var filePools: Pools?
    var keptClients: [ARP.Client] = []
    /// The state handed over to the next process.
    var handover: RestartHandover?
    var bypassHandover: [UInt8]?
    var isLinkUp = true
    var linkUpSince = Instant.zero
    /// The link state last reported to the daemon; nil before the first report.
    var knowsLinkIsUp: Bool?

    init(_ index: Int) {
        self.index = index
        name = "pi\(index + 1)"
    }

    /// The same node without a daemon.
    init(after old: Daemon) {
        index = old.index
        name = old.name
        process = old.process + 1
        saved = old.saved
        host = old.host
        savedForwards = old.savedForwards
        remembered = old.remembered
        filePools = old.filePools
        keptClients = old.keptClients
        handover = old.handover
        bypassHandover = old.bypassHandover
        (isWireless, hasBridge) = (old.isWireless, old.hasBridge)
        interfaceAddresses = old.interfaceAddresses
        isLinkUp = old.isLinkUp
        linkUpSince = old.linkUpSince
    }

    var isAwake: Bool { isAlive && frozenUntil == nil }
    var isLeaving: Bool { balancer?.state.lifecycle.shutdown != nil }
    var hardwareAddress: MACAddress { MACAddress(rawValue: UInt64(index + 1)) }
    var address: IPAddress { Self.address(of: index) }
    /// The address at which its gossip listens.
    var gossipAddress: SocketAddress { SocketAddress(address, port: Self.port) }

    static func address(of index: Int) -> IPAddress {
        .v4(IPv4Address(rawValue: 0xC0A8_010B + UInt32(index)))
    }

    var links: [Model.Link] {
        let bridge = Interface(
            index: 3, name: "br-1", macAddress: MACAddress(rawValue: 0x0242_0000_0000 + UInt64(index)), isUp: true,
            addresses: [Prefix("172.18.0.1/16")].compactMap { $0 })
        return [
            Model.Link(
                Interface(
                    index: Self.interfaceIndex, name: "eth0", macAddress: hardwareAddress, isUp: isLinkUp,
                    addresses: interfaceAddresses),
                isWireless: isWireless)
        ] + (hasBridge ? [Model.Link(bridge)] : [])
    }

    /// Records the link state and the objects that `event` reports to the daemon.
    func trackKnownState(_ event: Balancer.Event) {
        if case .links(let links) = event { knowsLinkIsUp = links.first?.interface.isUp }
        guard let subject = event.subject else { return }
        if subject.isThere {
            known[subject.kind, default: []].insert(subject.key)
        } else {
            known[subject.kind]?.remove(subject.key)
        }
    }

    /// Puts a datagram into the socket, which drops what it has no room for.
    func queue(_ datagram: Datagram) {
        if socket.count < Self.socketLimit { socket.append(datagram) }
    }

    /// Removes and returns the datagrams in the socket.
    func drainSocket() -> [Datagram] {
        defer { socket = [] }
        return socket
    }

    /// Empties the state folder.
    func clearSavedState() {
        saved = nil
        (host.incidentsFile, host.ledger) = (nil, [:])
        savedForwards = SavedForwards()
        remembered = [:]
    }
}
