import ARP
import SWIM
import Wire

@testable import Discovery

/// The exchange of client tables between the nodes, as the Shell's `ClientTableSync` and `Gossip` do it.
extension World {
    /// Runs `body` with a separate random generator, so that the rest of the run is the same without it.
    mutating func withClientRNG(_ body: (inout World) -> Void) {
        swap(&rng, &clientRNG)
        body(&self)
        swap(&rng, &clientRNG)
    }

    /// Whether a node's frame is for a client other than the first, or is an unsolicited unicast update.
    func usesClientRNG(_ frame: EthernetFrame) -> Bool {
        guard !frame.destination.isMulticast else { return false }
        let packet = frame.packet
        let isNotice = packet.operation == .request || packet.targetProtocolAddress == packet.senderProtocolAddress
        return isNotice || clients.dropFirst().contains { $0.hardwareAddress == frame.destination }
    }

    /// Sends these clients to the other daemons.
    mutating func share(_ clients: [ARP.Client], by daemon: Daemon) {
        withClientRNG { world in
            for part in ClientMessage.parts(of: clients) {
                world.post(part.bytes(at: world.now), from: daemon, to: .group)
            }
        }
    }

    /// Tells the announcer which hosts are nodes, and asks each daemon once for its clients.
    mutating func meetNodes(of daemon: Daemon) {
        respond(to: .nodes(daemon.memberDiscovery.hosts), by: daemon)
        let unasked = daemon.memberDiscovery.markAndReturnUnaskedDaemons()
        guard !unasked.isEmpty else { return }
        withClientRNG { world in
            for address in unasked { world.send(.wanted, to: address, by: daemon) }
        }
    }

    /// Handles another daemon's client table, or its request for this one's.
    mutating func handleClientMessage(_ message: ClientMessage, from source: SocketAddress, by daemon: Daemon) {
        switch message {
        case .clients(let clients): respond(to: .clients(clients), by: daemon)
        case .wanted:
            let clients = daemon.announcer.clients(at: now).filter { daemon.announcer.isClaimed($0.id.address) }
            withClientRNG { world in
                for part in ClientMessage.parts(of: clients) { world.send(part, to: source, by: daemon) }
            }
        }
    }

    private mutating func send(_ message: ClientMessage, to address: SocketAddress, by daemon: Daemon) {
        guard let index = daemons.firstIndex(where: { $0.address == address.address }) else { return }
        send([.user(message.bytes(at: now))], from: daemon, to: index)
    }
}
