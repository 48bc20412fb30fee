import Wire

@testable import Balancer

/// The rules about which node announces an address.
extension Checker {
    /// A node that was away for longer than this must resync before it announces.
    static let resyncThreshold = Duration.milliseconds(500)
    /// The least time that a resyncing node waits if it hears no peer.
    static let resyncTimeout = Duration.seconds(1)
    /// Whether the owners' announcements alone correct a client's wrong ARP entry. If not, the client keeps sending
    /// requests after the faults end, and would not notice missing announcements.
    static let areAnnouncementsEnough = true

    /// Records which addresses more than one node announces.
    mutating func updateContested(among daemons: [Daemon]) {
        var counts: [IPAddress: Int] = [:]
        for daemon in daemons {
            for address in Set(daemon.claims.keys.map(\.address)) { counts[address, default: 0] += 1 }
        }
        contested = counts.filter { $0.value > 1 }.keys.sorted()
    }

    /// Checks how long two nodes that hear each other have both announced `address`.
    mutating func checkOwners(
        _ first: Daemon, _ second: Daemon, of address: IPAddress, since: Instant, at now: Instant
    ) {
        let time = since.duration(to: now)
        longestContest = max(longestContest, time)
        require(
            time <= contestLimit,
            "\(first.name) and \(second.name) both answer for \(address), for \(time) now", at: now)
    }

    /// Long after the last fault, the client's ARP cache has the owner of each address. An owner that has not reached
    /// the client since it took the address cannot know that, and corrects the entry with its next refresh.
    mutating func checkARPCache(of client: Client, against daemons: [Daemon], at now: Instant) {
        for daemon in daemons {
            for (claim, takenAt) in daemon.claims.sorted(by: { $0.key < $1.key }) {
                guard case .v4(let address) = claim.address, let belief = client.arpCache[address],
                    let heardAt = client.heardAt[.init(address: address, owner: daemon.hardwareAddress)],
                    takenAt <= heardAt
                else { continue }
                require(
                    belief == daemon.hardwareAddress,
                    "the client believes that \(address) is at \(belief), and \(daemon.name) has it", at: now)
            }
        }
    }
}
