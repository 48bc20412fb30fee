import BGP
import Balancer
import EventLoop
import KubeWatch
import Reporting
import System
import Wire

/// The BGP sessions of this node: keeps those that the Balancer wants, and announces its routes to the peers.
final class BGPSessions {
    private let loop: Loop
    private let report: Reporter
    /// Whether the peers may still hold the routes of the previous daemon; false once routes are announced anew.
    private var isRestart: Bool
    private let deliver: (PeeringReport) -> Void
    /// The peerings that the Balancer wants.
    private var wanted: [Peering] = []
    private var passwords: PeerPasswords?
    /// The peerings with a session, in the order of the configuration.
    private var peerings: [Peering] = []
    private var transports: [Peering: BGP.Transport] = [:]
    /// The BFD sessions with the peers.
    private var bfdSessions: [Peering: BFDTransport] = [:]
    /// The state with which the next BFD session with a router continues, by the router's address.
    private(set) var handovers: [IPAddress: BFD.Handover]
    private let singleHop: BFDPort
    private let multihop: BFDPort
    /// Accepts connections of routers; nil if they may not connect.
    private let listener: BGP.Listener?
    /// The sessions that are no longer wanted, until their peers have been notified.
    private var leaving: [(transport: BGP.Transport, watch: BFDTransport?)] = []
    /// The routes to announce to the peers; nil until they are known.
    private var routes: [Prefix: PeerPaths]?
    private var isEnding = false
    /// The transports that have ended. They are released after the present handler has returned: a transport must not
    /// go within its own call.
    private var ended: [ObjectIdentifier] = []
    private var sweeper: Deferred?

    /// Starts without sessions. Routers may connect to `address`. Reports of the sessions go to `deliver`; `handovers`
    /// are those of the previous daemon. `readSecret` is called with the name of each Secret that is to be read.
    ///
    /// - Throws: `Errno` if the loop cannot add a source.
    init(
        loop: Loop, listenAt address: SocketAddress?, report: Reporter, isRestart: Bool,
        handovers: [IPAddress: BFD.Handover], readSecret: @escaping (String) -> Void,
        deliver: @escaping (PeeringReport) -> Void
    ) throws(Errno) {
        self.loop = loop
        self.report = report
        self.isRestart = isRestart
        self.handovers = handovers
        self.deliver = deliver
        singleHop = try BFDPort(BFD.singleHopPort, loop: loop)
        multihop = try BFDPort(BFD.multihopPort, loop: loop)
        if let address { listener = try BGP.Listener(at: address, loop: loop) } else { listener = nil }
        listener?.onTrouble = { report.problem(.bgpPort, $0.map { "\($0): no router can connect; trying again" }) }
        for port in [singleHop, multihop] {
            port.onTrouble = { report.problem(.bfdPort, $0.map { "\($0): no BFD; trying again" }) }
        }
        sweeper = try loop.deferred { [unowned self] in releaseEndedSessions() }
        passwords = try PeerPasswords(
            loop: loop, read: readSecret, onChange: { [unowned self] in reconcileSessions() },
            onMissing: { name in
                let advice = "check that it exists, and run `lbd enroll` again"
                let problem = name.map { "the Secret \"\($0)\" with a BGP password cannot be read: \(advice)" }
                report.problem(.peerPassword, problem)
            })
    }

    /// Executes a directive of the Balancer.
    func executeDirective(_ speaking: BGPDirective) {
        switch speaking {
        case .with(let fresh):
            wanted = fresh
            passwords?.setAndFetchRequiredSecrets(Set(fresh.compactMap(\.peer.passwordSecret)))
            reconcileSessions()
        case .routes(let all):
            routes = all
            isRestart = false
            for (peering, transport) in transports { transport.handle(.wanted(all.paths(for: peering.peer))) }
        case .change(let changes):
            for (prefix, paths) in changes { routes?[prefix] = paths }
            for (peering, transport) in transports {
                transport.handle(.amended(changes.mapValues { $0?.path(for: peering.peer) }))
            }
        case .end(let text):
            isEnding = true
            passwords?.setAndFetchRequiredSecrets([])
            stopSessions(peerings, .shutdown(text: text))
            sweeper?.schedule()
        case .pause: stopForGracefulRestart()
        }
    }

    /// Ends for a restart: the routers keep the routes, and should see neither the BGP nor the BFD session go down.
    private func stopForGracefulRestart() {
        for peering in peerings {
            guard let watch = bfdSessions.removeValue(forKey: peering) else { continue }
            let restart = peering.peer.restart ?? BGP.Settings.Restart()
            watch.handle(.handOver(within: .seconds(Int(restart.restartTimeSeconds))))
            handovers[peering.peer.address] = watch.session.handover
        }
        stopSessions(peerings, .restart)
    }

    /// Passes on a Secret that was read: it may have the password of a router.
    func updatePassword(from secret: Secret) { passwords?.storePassword(from: secret) }

    private func reconcileSessions() {
        let fresh = wanted.compactMap { passwords?.addingPassword(to: $0) }
        let places = Set(fresh.map(\.peer.socketAddress))
        let watched = Set(fresh.filter { $0.peer.bfd != nil }.map(\.peer.address))
        for old in peerings where !fresh.contains(old) {
            if watched.contains(old.peer.address), let watch = bfdSessions.removeValue(forKey: old) {
                handovers[old.peer.address] = watch.session.handover
            }
            stopSessions([old], places.contains(old.peer.socketAddress) ? .reconfigured : .deconfigured)
        }
        peerings = fresh
        if listener == nil {
            let passive = fresh.first { $0.peer.isPassive }?.peer.address
            report.problem(
                .bgpPort,
                passive.map {
                    "\($0) is passive and waits for a connection, but bgp.listen in lbd.yaml sets no address"
                })
        }
        for peering in fresh where transports[peering] == nil { startSession(peering) }
    }

    private func startSession(_ peering: Peering) {
        do throws(Errno) {
            let transport = try BGP.Transport(sessionSettings(for: peering), peering.peer.way, loop: loop)
            transport.onReport = { [unowned self, unowned transport] report in
                forwardReportOrReleaseSession(report, of: peering, transport)
            }
            transports[peering] = transport
            if let routes { transport.handle(.wanted(routes.paths(for: peering.peer))) }
            transport.handle(.start)
            acceptConnections(from: peering.peer, transport)
            if let settings = peering.peer.bfd { try startBFDSession(peering, settings) }
        } catch { reportToBalancer(.failed(.unreachable("\(error)")), of: peering) }
    }

    /// Lets the router connect.
    private func acceptConnections(from peer: Peer, _ transport: BGP.Transport) {
        listener?.expect(peer.address, key: peer.way.key, for: transport) {
            [unowned transport] (socket: consuming TCPSocket) in transport.accept(socket)
        }
    }

    private func startBFDSession(_ peering: Peering, _ settings: BFD.Settings) throws(Errno) {
        let peer = peering.peer
        let port = settings.minimumHopLimit == .max ? singleHop : multihop
        let watch = try BFDTransport(
            settings, with: peer.address, from: peer.sourceAddress, over: port,
            after: handovers.removeValue(forKey: peer.address), loop: loop)
        watch.onReport = { [unowned self] report in
            if case .down = report { transports[peering]?.handle(.bfdDown) }
        }
        bfdSessions[peering] = watch
        watch.handle(.start)
    }

    private func sessionSettings(for peering: Peering) -> BGP.Settings {
        let peer = peering.peer
        var timing = BGP.Timing()
        if let seconds = peer.connectTimeSeconds { timing.longestRetry = .seconds(Int(seconds)) }
        return BGP.Settings(
            localASN: peer.localASN, peerASN: peer.peerASN, routerID: peering.routerID,
            holdTimeSeconds: peer.holdTimeSeconds, keepaliveTimeSeconds: peer.keepaliveTimeSeconds,
            ipv4NextHop: peering.ipv4NextHop, ipv6NextHop: peering.ipv6NextHop, isPassive: peer.isPassive,
            restart: peer.restart, isRestart: isRestart, timing: timing)
    }

    private func stopSessions(_ old: [Peering], _ stop: Stop) {
        for peering in old {
            guard let transport = transports.removeValue(forKey: peering) else { continue }
            leaving.append((transport, bfdSessions.removeValue(forKey: peering)))
            listener?.ignore(peering.peer.address, for: transport)
            transport.handle(.stop(stop))
        }
    }

    private func forwardReportOrReleaseSession(_ report: BGP.Report, of peering: Peering, _ transport: BGP.Transport) {
        guard report == .ended else { return reportToBalancer(report, of: peering) }
        ended.append(ObjectIdentifier(transport))
        sweeper?.schedule()
    }

    private func reportToBalancer(_ report: BGP.Report, of peering: Peering) {
        deliver(.session(passwords?.removingSecretPassword(from: peering) ?? peering, report))
    }

    /// Releases the sessions that have ended. BFD stops last: a router that sees it go down first may treat that as a
    /// failure, and not reconnect for a minute.
    private func releaseEndedSessions() {
        for old in leaving where ended.contains(ObjectIdentifier(old.transport)) { old.watch?.handle(.stop) }
        leaving.removeAll { ended.contains(ObjectIdentifier($0.transport)) }
        ended = []
        guard isEnding, leaving.isEmpty, transports.isEmpty else { return }
        isEnding = false
        deliver(.ended)
    }

    // MARK: Status and metrics

    /// How many UPDATEs each router was sent.
    var updates: [SocketAddress: UInt64] {
        Dictionary(transports.map { ($0.key.peer.socketAddress, $0.value.session.updatesSent) }) { $0 + $1 }
    }

    /// The status of the sessions, in the order of the configuration.
    var statuses: [NodeStatus.Peer] {
        peerings.compactMap { peering in
            transports[peering].map {
                NodeStatus.Peer(peering.peer, $0.session, bfd: bfdSessions[peering]?.session.state, at: loop.now)
            }
        }
    }

    /// How many packets of BFD were dropped.
    var droppedCount: UInt64 { bfdSessions.values.reduce(0) { $0 + $1.session.droppedCount } }
}

extension [Prefix: PeerPaths] {
    /// The routes for `peer`.
    fileprivate func paths(for peer: Peer) -> [Prefix: BGP.Path] { compactMapValues { $0.path(for: peer) } }
}

extension Peer {
    /// The peer's address and port, by which users tell routers apart.
    fileprivate var socketAddress: SocketAddress { SocketAddress(address, port: port) }

    /// How to connect to the peer.
    fileprivate var way: Way {
        Way(to: socketAddress, from: sourceAddress, key: Array(password.utf8), hops: securityHops)
    }
}
