import Heartbeat
import NetLink
import SWIM
import Wire

@testable import ARP
@testable import Balancer
@testable import Membership

/// The LAN: the heartbeats, and ARP between the nodes and the clients.
extension World {
    private var clientIndex: Int { daemons.count }

    // MARK: Heartbeats

    mutating func startHeartbeats(of daemon: Daemon, instance: UInt64) {
        daemon.failureDetector = Heartbeat.FailureDetector(
            name: daemon.name, instance: instance, timing: scenario.mutations.heartbeatTiming,
            mutations: scenario.mutations.heartbeats)
    }

    mutating func handleHeartbeatEvent(_ event: Heartbeat.Event, by daemon: Daemon) {
        daemon.heartbeatEvents.append(event)
        while let event = daemon.heartbeatEvents.begin() {
            let directives = daemon.failureDetector?.handle(event, at: now, using: &rng) ?? []
            for directive in traced(directives, of: daemon) {
                switch directive {
                case .send(let packet, to: let audience): post(packet.bytes, from: daemon, to: audience)
                case .wake(at: let instant): wake(.beats, of: daemon, at: instant)
                case .report(let report): deliver(.heartbeat(report), to: daemon)
                }
            }
            daemon.heartbeatEvents.end()
        }
    }

    /// Sends a datagram to all nodes on the LAN.
    mutating func multicast(_ messages: [SWIM.Message], from daemon: Daemon) {
        guard daemon.isLinkUp, !daemon.isWithdrawn else { return }
        traffic?.countDatagram(messages, from: daemon.index)
        for other in daemons where other.index != daemon.index && other.isLinkUp {
            guard lan.carries(from: daemon.index, to: other.index, at: now), !isLost(lan),
                losses.carries(.datagrams, from: daemon.index, to: other.index)
            else { continue }
            schedule.add(.datagram(other.index, messages, from: daemon.index, at: now), at: now.advanced(by: delay()))
        }
    }

    // MARK: ARP

    mutating func respond(to event: ARP.Announcer.Event, by daemon: Daemon) {
        for directive in traced(daemon.announcer.handle(event, at: now, using: &rng), of: daemon) {
            switch directive {
            case .send(.ndp, on: _):
                break
            case .send(.arp(let frame), on: _):
                checkReturn(of: daemon, telling: frame)
                guard !daemon.isMuted, !daemon.isARPBlocked else { break }
                if usesClientRNG(frame) {
                    withClientRNG { $0.send(frame, by: daemon) }
                } else {
                    send(frame, by: daemon)
                }
            case .wake(at: let instant):
                wake(.announcer, of: daemon, at: instant)
            case .share(let clients):
                share(clients, by: daemon)
            }
        }
    }

    /// Lets a daemon ask who has an address.
    mutating func resolve(_ event: ARP.Resolver.Event, by daemon: Daemon) {
        for directive in traced(daemon.resolver.handle(event, at: now), of: daemon) {
            switch directive {
            case .send(.arp(let frame), for: _): send(frame, by: daemon)
            case .send(.ndp, for: _): break
            case .wake(at: let instant): wake(.resolver, of: daemon, at: instant)
            case .report(let report): deliver(.asked(report), to: daemon)
            }
        }
    }

    /// All that pools may hold.
    static var watched: [AddressRange] { Prefix("192.168.1.128/25").map { [$0.range] } ?? [] }

    /// Lets a daemon probe addresses.
    mutating func probe(_ event: ARP.Prober.Event, by daemon: Daemon) {
        var reports: [Prober.Report] = []
        for directive in traced(daemon.prober.handle(event, at: now, using: &rng), of: daemon) {
            switch directive {
            case .send(.arp(let frame), for: _): send(frame, by: daemon)
            case .send(.ndp, for: _): break
            case .wake(at: let instant): wake(.prober, of: daemon, at: instant)
            case .report(let report): reports.append(report)
            }
        }
        if !reports.isEmpty { deliver(.probed(reports), to: daemon) }
    }

    /// The router, where there is one: the client plays it.
    func gateways(on interfaces: [UInt32]) -> [Gateway] {
        guard weather.hasGateway, interfaces.contains(Daemon.interfaceIndex) else { return [] }
        return [Gateway(Client.gateway, on: Daemon.interfaceIndex)]
    }

    /// The client that the daemon has heard of last. The router stands in for it where there is one.
    func hostsToAsk(by daemon: Daemon) -> [ScopedAddress] {
        guard !weather.hasGateway else { return [] }
        return daemon.announcer.clients(at: now).prefix(1).map { ScopedAddress($0.id.host, on: Daemon.interfaceIndex) }
    }

    /// Sends a node's frame to its destination. Broadcasts matter only to the clients, except requests, which also go
    /// to the other nodes.
    mutating func send(_ frame: EthernetFrame, by daemon: Daemon) {
        guard daemon.isLinkUp else { return }
        let isRequest = frame.packet.senderProtocolAddress != frame.packet.targetProtocolAddress
        for host in 0...clientIndex where host != daemon.index {
            let isForIt = host == clientIndex || isRequest || !losses.isEmpty
            let macs = host == clientIndex ? clients.map(\.hardwareAddress) : [daemons[host].hardwareAddress]
            guard macs.contains(frame.destination) || frame.destination == .broadcast && isForIt,
                lan.carries(from: daemon.index, to: host, at: now), !isLost(lan),
                losses.carries(.arp, from: daemon.index, to: host)
            else { continue }
            schedule.add(.frame(host == clientIndex ? nil : host, frame), at: now.advanced(by: delay()))
        }
    }

    /// A frame has come to the clients, the first of which is the router too.
    mutating func receiveAtClients(_ frame: EthernetFrame) {
        for index in clients.indices where [clients[index].hardwareAddress, .broadcast].contains(frame.destination) {
            clients[index].receive(frame, at: now)
        }
        if competingHost != nil { receiveAtCompetingHost(frame) }
        if usesClientRNG(frame) { withClientRNG { $0.answerAtClients(frame) } } else { answerAtClients(frame) }
    }

    private mutating func answerAtClients(_ frame: EthernetFrame) {
        if oracle.isRouterOff, frame.packet.targetProtocolAddress == Client.gateway { return }
        guard let (asker, answer) = clients.lazy.compactMap({ $0.makeReply(to: frame) }).first,
            let daemon = daemons.first(where: { $0.hardwareAddress == asker }),
            lan.carries(from: clientIndex, to: daemon.index, at: now), !isLost(lan)
        else { return }
        schedule.add(.frame(daemon.index, answer), at: now.advanced(by: delay()))
    }

    /// A frame has come to a node.
    mutating func receive(_ frame: EthernetFrame, at daemon: Daemon) {
        guard daemon.isLinkUp || hasProxyARP else { return }
        answerAsKernel(frame, at: daemon)
        guard daemon.isLinkUp, daemon.isAlive else { return }
        var writer = ByteWriter(capacity: EthernetFrame.length)
        frame.write(to: &writer)
        guard daemon.frozenUntil == nil else {
            daemon.inbox.append(.frame(writer.bytes[...]))
            return
        }
        handleFrame(writer.bytes[...], by: daemon)
    }

    /// A node's kernel replies for the node's own address, whatever its daemon does.
    private mutating func answerAsKernel(_ frame: EthernetFrame, at daemon: Daemon) {
        let request = frame.packet
        guard request.operation == .request, daemon.address == .v4(request.targetProtocolAddress) else { return }
        let reply = Packet(
            operation: .reply, senderHardwareAddress: daemon.hardwareAddress,
            senderProtocolAddress: request.targetProtocolAddress, targetHardwareAddress: request.senderHardwareAddress,
            targetProtocolAddress: request.senderProtocolAddress)
        let answer = EthernetFrame(destination: frame.source, source: daemon.hardwareAddress, packet: reply)
        guard !daemon.isLinkUp else { return send(answer, by: daemon) }
        // The access point's reply looks the same.
        let asker = daemons.firstIndex { $0.hardwareAddress == frame.source }
        schedule.add(.frame(asker, answer), at: now.advanced(by: delay()))
    }

    /// Passes a frame to each of the daemon's sockets whose filter accepts it.
    mutating func handleFrame(_ bytes: ArraySlice<UInt8>, by daemon: Daemon) {
        guard let frame = try? EthernetFrame(bytes) else { return }
        probe(.received(bytes, on: Daemon.interfaceIndex), by: daemon)
        switch frame.packet.operation {
        case .reply: resolve(.received(bytes, on: Daemon.interfaceIndex), by: daemon)
        default: respond(to: .received(bytes, on: Daemon.interfaceIndex), by: daemon)
        }
    }

    /// The clients send ARP requests for an address. After the last fault they do so only if the first has no entry for
    /// it: the nodes must correct wrong entries themselves.
    mutating func sendClientRequests() {
        plan(.ask, within: isPeaceful ? .milliseconds(300) : .seconds(1))
        let asksForAll = !isPeaceful || !Checker.areAnnouncementsEnough
        guard !areClientsQuiet, let key = server.services.keys.sorted().randomElement(using: &rng),
            case .v4(let address)? = server.services[key]?.ingressAddresses.first,
            asksForAll || client.arpCache[address] == nil
        else { return }
        sendToNodes(client.makeRequest(for: address))
        withClientRNG { world in
            for index in world.clients.indices.dropFirst() {
                world.sendToNodes(world.clients[index].makeRequest(for: address))
            }
        }
    }

    mutating func sendToNodes(_ frame: EthernetFrame) {
        for daemon in daemons where lan.carries(from: clientIndex, to: daemon.index, at: now) && !isLost(lan) {
            schedule.add(.frame(daemon.index, frame), at: now.advanced(by: delay()))
        }
    }

    // MARK: Returns

    /// Records that a node no longer hears the others.
    mutating func recordAway(of daemon: Daemon) {
        let knowsOthers = daemon.balancer?.nodes.table.hasOwnerRecordPeers(besides: daemon.name) ?? false
        daemon.awaySince = knowsOthers && !daemon.isMuted ? now : nil
    }

    /// Records that a node is back. Its state is stale until it receives something that was sent since.
    mutating func recordReturn(of daemon: Daemon) {
        guard let since = daemon.awaySince, since.duration(to: now) > Checker.resyncThreshold else { return }
        daemon.backSince = now
    }

    /// Checks a returning node's reply to a request for an address that it had before.
    private mutating func checkReturn(of daemon: Daemon, telling frame: EthernetFrame) {
        guard let since = daemon.awaySince, let backSince = daemon.backSince,
            now < backSince.advanced(by: Checker.resyncTimeout), daemon.isLinkUp, !daemon.isMuted,
            !frame.destination.isMulticast
        else { return }
        let claim = ScopedAddress(.v4(frame.packet.senderProtocolAddress), on: Daemon.interfaceIndex)
        guard let claimed = daemon.claims[claim], claimed < since else { return }
        for other in daemons where other.index != daemon.index && other.isAwake && other.isLinkUp {
            let hasTaken = other.claims[claim].map { $0 > since } ?? false
            checker.require(
                !hasTaken,
                "\(daemon.name) is back and answers before it has heard anybody for \(claim.address), which \(other.name) took",
                at: now)
        }
    }

    // MARK: Owners

    /// Checks the addresses that more than one node announces.
    mutating func checkOwners() {
        for address in checker.contested {
            let owners = daemons.filter { daemon in
                daemon.isAwake && daemon.isLinkUp && !daemon.isLeaving && !daemon.isMuted
                    && daemon.claims.keys.contains { $0.address == address }
            }
            for (place, first) in owners.enumerated() {
                for second in owners[(place + 1)...] {
                    guard let since = agreement(of: first, and: second, on: address) else { continue }
                    checker.checkOwners(first, second, of: address, since: since, at: now)
                }
            }
        }
    }

    /// Since when both nodes announce `address`, hear each other and have the same view of the cluster; nil if they do
    /// not.
    private func agreement(of first: Daemon, and second: Daemon, on address: IPAddress) -> Instant? {
        guard losses.isEmpty else { return nil }
        var since = max(
            losslessSince, gossipPlane.clearSince(between: first.index, and: second.index),
            lan.clearSince(between: first.index, and: second.index))
        let claim = ScopedAddress(address, on: Daemon.interfaceIndex)
        for daemon in [first, second] {
            // The API server has no influence on a host address.
            let informed = address == Self.hostAddress ? Instant.zero : informedSince(daemon)
            guard since <= now, let claimed = daemon.claims[claim], let informed else {
                return nil
            }
            since = max(since, daemon.awakeSince, daemon.linkUpSince, claimed, informed)
        }
        return since <= now ? since : nil
    }

    /// Since when the node's watches have delivered all changes; nil if one is not open. The Leases do not count: nodes
    /// must detect that others are alive without them.
    private func informedSince(_ daemon: Daemon) -> Instant? {
        let kinds = kinds.filter { $0 != .lease }
        guard daemon.openStreams.isSuperset(of: kinds) else { return nil }
        return kinds.compactMap { daemon.lastWatchEventAt[$0] }.max()
    }
}
