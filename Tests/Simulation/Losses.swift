import Wire

/// What does not get from one node to another while the way back is open: a firewall that drops what comes in, a
/// network card that receives nothing, a switch that forgets a port.
struct Losses: CustomStringConvertible {
    /// The channels by which nodes learn of each other.
    enum Channel: CaseIterable {
        /// UDP at the gossip's port: pings, updates, direct messages and heartbeats.
        case datagrams
        /// TCP at the same port: the gossip's state exchanges, and pings that got no reply by UDP.
        case streams
        /// ARP: announcements, requests and replies.
        case arp
    }

    /// One way, one channel.
    struct Way: Hashable {
        var from: Int
        var to: Int
        var channel: Channel
    }

    /// All that is lost.
    private(set) var lost: Set<Way> = []

    /// Whether nothing is lost.
    var isEmpty: Bool { lost.isEmpty }

    /// Whether `channel` carries anything between the two, in that direction.
    func carries(_ channel: Channel, from: Int, to: Int) -> Bool {
        lost.isEmpty || !lost.contains(Way(from: from, to: to, channel: channel))
    }

    /// Whether one of the two can know of the other by any channel.
    func connects(_ first: Int, _ second: Int) -> Bool {
        Channel.allCases.contains { channel in
            let isForward = carries(channel, from: first, to: second)
            let isBackward = carries(channel, from: second, to: first)
            // A connection needs both ways.
            return channel == .streams ? isForward && isBackward : isForward || isBackward
        }
    }

    /// Loses these channels in one direction.
    mutating func lose(_ channels: [Channel], from: Int, to: Int) {
        for channel in channels where from != to { lost.insert(Way(from: from, to: to, channel: channel)) }
    }

    /// Random losses for `count` nodes: one hears nobody, or nobody hears it; one does not hear another, or neither
    /// hears the other; or each does not hear some others.
    static func drawn(count: Int, using rng: inout PRNG) -> Losses {
        var losses = Losses()
        let channels: [[Channel]] = [[.datagrams], [.datagrams, .streams], [.arp], Channel.allCases]
        let lost = channels.randomElement(using: &rng) ?? []
        let one = Int.random(in: 0..<count, using: &rng)
        let other = (one + Int.random(in: 1..<count, using: &rng)) % count
        switch Int.random(in: 0..<6, using: &rng) {
        case 0, 1: for peer in 0..<count { losses.lose(lost, from: peer, to: one) }
        case 2: for peer in 0..<count { losses.lose(lost, from: one, to: peer) }
        case 3: losses.lose(lost, from: one, to: other)
        case 4:
            // ARP is spared: without it, a node could not learn that the other does not hear it.
            let some = lost == Channel.allCases ? [.datagrams, .streams] : lost
            for from in 0..<count {
                for to in 0..<count where Int.random(in: 0..<3, using: &rng) == 0 {
                    losses.lose(some, from: from, to: to)
                }
            }
        default:
            losses.lose(lost, from: one, to: other)
            losses.lose(lost, from: other, to: one)
        }
        return losses
    }

    /// Such as `datagrams: pi1→pi3 pi2→pi3`.
    var description: String {
        let names = Dictionary(grouping: lost) { "\($0.channel)" }.sorted { $0.key < $1.key }
        return names.map { channel, ways in
            "\(channel): "
                + ways.sorted { ($0.from, $0.to) < ($1.from, $1.to) }.map { "pi\($0.from + 1)→pi\($0.to + 1)" }
                .joined(separator: " ")
        }.joined(separator: "; ")
    }
}
