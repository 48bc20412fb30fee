import ARP
import Heartbeat
import KubeWatch
import SWIM
import Wire

@testable import Balancer
@testable import Discovery

/// A connection between two gossip members: which one opened it, under which ID, and the event that it gets if there is
/// no reply.
struct GossipStream {
    var from: Int
    var process: Int
    var to: Int
    var id: Int
    var failure: SWIM.Event
}

/// The gossip between the daemons: datagrams and connections between their ports, and the direct messages, which travel
/// in the same datagrams. See the Shell's Gossip and SWIM's Transport.
extension World {
    /// The timeout of a connection, and the delay that a lost segment causes.
    private static let streamTime = Duration.seconds(10)
    private static let retransmission = Duration.milliseconds(200)

    // MARK: What the Shell does

    mutating func linksChanged(of daemon: Daemon) {
        let hardwareAddress = daemon.isLinkUp ? daemon.hardwareAddress : nil
        respond(to: .interface(Daemon.interfaceIndex, hardwareAddress), by: daemon)
        let station = hardwareAddress.map { mac in
            ARP.Resolver.LocalInterface(mac, addresses: daemon.links[0].interface.addresses)
        }
        resolve(.interfaces(station.map { [Daemon.interfaceIndex: $0] } ?? [:]), by: daemon)
        probe(.interfaces(hardwareAddress.map { [Daemon.interfaceIndex: $0] } ?? [:]), by: daemon)
        daemon.memberDiscovery.recordOwnAddressesAndLinks(daemon.links)
        guard daemon.gossip == nil, !daemon.isWithdrawn else { return }
        daemon.gossip = SWIM.GossipProtocol(
            name: daemon.name, address: daemon.gossipAddress, metadata: Member.mark,
            timing: .lan, mutations: scenario.mutations.gossip)
        for event in daemon.memberDiscovery.ownMetadataAndStateEvents() { gossip(event, by: daemon) }
        gossip(.started, by: daemon)
        gossip(daemon.memberDiscovery.refreshSeedsAndMakeJoinEvent(), by: daemon)
    }

    /// Passes an event from the Balancer to the gossip.
    mutating func handOver(_ event: SWIM.Event, to daemon: Daemon) {
        daemon.memberDiscovery.cacheOwnGossipState(from: event)
        guard daemon.gossip != nil else {
            if event == .leave { deliver(.gossip(.hasLeft), to: daemon) }
            return
        }
        gossip(event, by: daemon)
    }

    private mutating func handleGossipReport(_ report: SWIM.Report, by daemon: Daemon) {
        if let event = daemon.memberDiscovery.recordMemberChange(report, at: now) { gossip(event, by: daemon) }
        daemon.remembered = daemon.memberDiscovery.remembered
        meetNodes(of: daemon)
        deliver(.gossip(report), to: daemon)
    }

    // MARK: The GossipProtocol

    mutating func gossip(_ event: SWIM.Event, by daemon: Daemon) {
        daemon.gossipEvents.append(event)
        while let event = daemon.gossipEvents.begin() {
            let directives = daemon.gossip?.handle(event, at: now, using: &rng) ?? []
            for directive in traced(directives, of: daemon) { carryOut(directive, of: daemon) }
            daemon.gossipEvents.end()
        }
    }

    private mutating func carryOut(_ directive: SWIM.Directive, of daemon: Daemon) {
        switch directive {
        case .send(let messages, to: let address):
            if let index = index(of: address) { send(messages, from: daemon, to: index) }
        case .exchange(let state, with: let address, id: let id):
            let event = { SWIM.Event.pushed(state, id: $0, from: daemon.gossipAddress) }
            begin(event, to: address, by: daemon, id: id, failure: .pulled(nil, id: id))
        case .pingByStream(let ping, to: let address, id: let id, until: let deadline):
            let failure = SWIM.Event.streamAnswered(isAnswered: false, id: id)
            begin({ .pinged(ping, id: $0) }, to: address, by: daemon, id: id, failure: failure, until: deadline)
        case .answer(let state, id: let stream):
            if let id = streams[stream]?.id { send(.pulled(state, id: id), on: stream, isRequest: false) }
        case .acknowledge(_, id: let stream):
            if let id = streams[stream]?.id {
                send(.streamAnswered(isAnswered: true, id: id), on: stream, isRequest: false)
            }
        case .wake(at: let instant): wake(.gossip, of: daemon, at: instant)
        case .report(let report): handleGossipReport(report, by: daemon)
        }
    }

    private func index(of address: SocketAddress) -> Int? {
        daemons.firstIndex { $0.address == address.address }
    }

    // MARK: Datagrams

    mutating func send(_ messages: [SWIM.Message], from daemon: Daemon, to index: Int) {
        traffic?.countDatagram(messages, from: daemon.index)
        let isCarried = gossipPlane.carries(from: daemon.index, to: index, at: now)
        guard isCarried, !daemon.isWithdrawn, hasGossipCable(daemon.index), !isLost(gossipPlane),
            losses.carries(.datagrams, from: daemon.index, to: index)
        else { return }
        for _ in 0..<(chance(weather.duplicationPercent) ? 2 : 1) {
            schedule.add(.datagram(index, messages, from: daemon.index, at: now), at: now.advanced(by: delay()))
        }
    }

    /// Whether the node's cable for the gossip is plugged in.
    func hasGossipCable(_ index: Int) -> Bool { !weather.isOneCable || daemons[index].isLinkUp }

    /// Whether a packet is lost.
    mutating func isLost(_ plane: Plane) -> Bool {
        let percent = plane.stormUntil > now ? 40 : isPeaceful ? min(weather.lossPercent, 5) : weather.lossPercent
        return percent > 0 && Int.random(in: 0..<100, using: &rng) < percent
    }

    /// How long a packet takes.
    mutating func delay() -> Duration {
        let time = weather.delay + duration(within: weather.jitter)
        return chance(weather.stragglerPercent) ? time + duration(within: weather.lateness) : time
    }

    /// A datagram has come to the port.
    mutating func receive(_ datagram: Daemon.Datagram, at daemon: Daemon) {
        guard daemon.gossip != nil, hasGossipCable(daemon.index) else { return }
        daemon.queue(datagram)
        if daemon.frozenUntil == nil { readSocket(of: daemon) }
    }

    /// Reads the datagrams that wait at the port.
    mutating func readSocket(of daemon: Daemon) {
        for datagram in daemon.drainSocket() where daemon.isAlive { read(datagram, by: daemon) }
    }

    private mutating func read(_ datagram: Daemon.Datagram, by daemon: Daemon) {
        if let backSince = daemon.backSince, backSince <= datagram.sentAt { daemon.backSince = nil }
        var messages: [SWIM.Message] = []
        for message in datagram.messages {
            if case .user(let bytes) = message, let kind = bytes.first, Transport.directKinds.contains(kind) {
                receiveDirectly(bytes, from: datagram.source, by: daemon)
            } else {
                messages.append(message)
            }
        }
        guard !messages.isEmpty || daemon.gossip?.hasMember(at: datagram.source) == false else { return }
        gossip(.received(messages, from: datagram.source), by: daemon)
    }

    // MARK: Direct messages

    /// Sends a direct message.
    mutating func post(_ bytes: [UInt8], from daemon: Daemon, to audience: Audience) {
        for destination in daemon.memberDiscovery.destinations(for: audience, at: now) {
            switch destination {
            case .links(let interfaces):
                if interfaces.contains(Daemon.interfaceIndex) { multicast([.user(bytes)], from: daemon) }
            case .member(let address):
                if let index = index(of: address) { send([.user(bytes)], from: daemon, to: index) }
            }
        }
    }

    /// Handles a direct message, whose first byte is its kind.
    private mutating func receiveDirectly(_ bytes: [UInt8], from source: SocketAddress, by daemon: Daemon) {
        if let packet = try? Heartbeat.Packet(bytes) {
            if let event = daemon.memberDiscovery.recordSenderAddress(packet.sender, at: source) {
                gossip(event, by: daemon)
            }
            handleHeartbeatEvent(.received(packet), by: daemon)
        } else if let message = try? ClientMessage(bytes, at: now) {
            handleClientMessage(message, from: source, by: daemon)
        } else if !receiveHandover(bytes, by: daemon) {
            deliver(.posted(bytes), to: daemon)
        }
    }

    // MARK: Connections

    private mutating func begin(
        _ event: (Int) -> SWIM.Event, to address: SocketAddress, by daemon: Daemon, id: Int, failure: SWIM.Event,
        until deadline: Instant? = nil
    ) {
        lastStream += 1
        let stream = lastStream
        guard let index = index(of: address) else { return }
        streams[stream] = GossipStream(
            from: daemon.index, process: daemon.process, to: index, id: id, failure: failure)
        schedule.add(.streamEnds(stream), at: deadline ?? now.advanced(by: Self.streamTime))
        send(event(stream), on: stream, isRequest: true)
    }

    /// Sends one way: three segments, each of them again where it is lost; where nothing gets through, all of it again
    /// after pauses that double (RFC 6298 section 5).
    mutating func send(
        _ event: SWIM.Event, on stream: Int, isRequest: Bool, pause: Duration = .seconds(1)
    ) {
        guard let connection = streams[stream] else { return }
        let ends = [connection.from, connection.to]
        guard gossipPlane.openSince(between: ends[0], and: ends[1]) <= now, ends.allSatisfy(hasGossipCable),
            losses.carries(.streams, from: ends[0], to: ends[1]), losses.carries(.streams, from: ends[1], to: ends[0])
        else {
            return schedule.add(
                .resend(stream: stream, event, isRequest: isRequest, pause: pause * 2), at: now.advanced(by: pause))
        }
        traffic?.countStream(event, from: isRequest ? connection.from : connection.to)
        var time = Duration.zero
        for _ in 0..<3 {
            time += delay()
            while isLost(gossipPlane) { time += Self.retransmission }
        }
        schedule.add(
            isRequest ? .request(stream: stream, event) : .reply(stream: stream, event), at: now.advanced(by: time))
    }

    mutating func request(_ event: SWIM.Event, on stream: Int) {
        guard let connection = streams[stream] else { return }
        // Nobody listens there.
        guard daemons[connection.to].gossip != nil else { return endStream(stream) }
        deliverStreamEvent(event, to: daemons[connection.to])
    }

    mutating func reply(_ event: SWIM.Event, on stream: Int) {
        guard let connection = streams.removeValue(forKey: stream) else { return }
        guard daemons[connection.from].process == connection.process else { return }
        deliverStreamEvent(event, to: daemons[connection.from])
    }

    mutating func endStream(_ stream: Int) {
        guard let connection = streams[stream] else { return }
        reply(connection.failure, on: stream)
    }

    /// Delivers an event from a connection to the `GossipProtocol`.
    mutating func deliverStreamEvent(_ event: SWIM.Event, to daemon: Daemon) {
        switch event {
        case .pushed, .pulled(.some, id: _), .pinged: daemon.backSince = nil
        default: break
        }
        guard daemon.frozenUntil == nil else {
            daemon.inbox.append(.gossip(event))
            return
        }
        gossip(event, by: daemon)
    }
}
