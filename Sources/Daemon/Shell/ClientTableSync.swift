import ARP
import EventLoop
import Wire

/// Exchanges the table of ARP and NDP clients with the other daemons, and saves it across restarts.
final class ClientTableSync {
    /// How long new clients may be lost in a power cut: each write costs the SD card a little.
    private static let savePeriod = Duration.seconds(6 * 3600)

    private let announcer: AnnouncerTransport
    private let gossip: Gossip
    private let loop: Loop
    private let write: ([UInt8]) -> Void
    private var savedAt: Instant
    private var isUnsaved = false

    /// Starts with the clients that the previous daemon has saved in `kept`. `write` writes the file.
    init(
        _ announcer: AnnouncerTransport, _ gossip: Gossip, kept: [UInt8]?, loop: Loop,
        write: @escaping ([UInt8]) -> Void
    ) {
        self.announcer = announcer
        self.gossip = gossip
        self.loop = loop
        self.write = write
        savedAt = loop.now
        if let kept, case .clients(let clients)? = try? ClientMessage(kept, at: loop.now) {
            // The file's ages leave out the time since it was written, in which the clients may have moved.
            announcer.learn(clients.map(\.datedBack))
        }
        announcer.onClients = { [unowned self] in publishToOtherNodes($0) }
        gossip.onHosts = { [announcer] in announcer.learn(nodes: $0) }
        gossip.onClientMessage = { [unowned self] in mergeClientsOrAnswerRequest($0, from: $1) }
    }

    private func mergeClientsOrAnswerRequest(_ message: ClientMessage, from source: SocketAddress) {
        switch message {
        case .clients(let clients):
            isUnsaved = true
            announcer.learn(clients)
        case .wanted: gossip.sendClientTableMessages(ClientMessage.parts(of: announcer.ownClients), to: source)
        }
    }

    private func publishToOtherNodes(_ clients: [Client]) {
        isUnsaved = true
        gossip.sendClientTableMessages(ClientMessage.parts(of: clients))
        if savedAt.duration(to: loop.now) > Self.savePeriod { saveIfChanged() }
    }

    /// Writes the file, if there is anything new.
    func saveIfChanged() {
        guard isUnsaved else { return }
        isUnsaved = false
        savedAt = loop.now
        write(ClientMessage.clients(announcer.clients).bytes(at: loop.now))
    }
}
