import ClusterState
import Wire

/// What other nodes heard when they asked for the addresses that this node answers for.
///
/// If nobody hears this node answer for an address, it gives the address up, so that another node takes it. It does not
/// do so again and again, since the fault may be the askers'. One lost answer is no reason. Neither is the word of one
/// node where others could speak, nor that of a node which hears nobody else either.
struct Reputation {
    /// How many times in a row a node must have heard no answer.
    private static let missLimit = 2
    /// How long a finding counts.
    private static let validity = Duration.seconds(60)
    /// How long an address that was given up is not taken again. The time doubles with each time, up to the longest.
    private static let holdOff = Duration.seconds(60)
    private static let longestHoldOff = Duration.seconds(3_600)
    /// How long after a takeover findings do not count: the previous owner may still answer.
    static let settling = Duration.seconds(5)
    /// The most addresses about which something is kept.
    private static let limit = 20_000

    private struct Opinion {
        var misses = 0
        /// The stations other than this node's that answered last.
        var otherStations: [MACAddress] = []
        var at: Instant
    }

    private var opinions: [IPAddress: [String: Opinion]] = [:]
    private var givenUp: [IPAddress: (times: Int, until: Instant)] = [:]

    /// One node alone does not hear this one answer for `address`, and is asked whether it can be heard itself.
    struct Doubt: Hashable {
        var question: ScopedAddress
        var address: IPAddress
        var by: String
    }

    var doubt: Doubt?

    private var lookedAt = Instant.zero

    /// What a finding means.
    enum Consequence: Hashable {
        case nothing
        /// The other nodes are to be asked what they hear.
        case isDoubted
        /// No node hears this one answer for the address, as these nodes say.
        case isUnheard(by: [String])
        /// Another station answers for the address too, as one node has heard twice in a row.
        case isContested(by: MACAddress)
    }

    /// Weighs what `peer` has found. `own` are this node's Ethernet addresses, `peers` all nodes that could ask.
    mutating func weigh(
        _ finding: Finding, from peer: String, own: [MACAddress], peers: [String], at now: Instant
    ) -> Consequence {
        lookedAt = now
        let address = finding.address
        guard opinions[address] != nil || opinions.count < Self.limit else { return .nothing }
        var known = opinions[address, default: [:]].filter {
            $0.value.at.duration(to: now) <= Self.validity && peers.contains($0.key)
        }
        let before = known[peer]
        let others = finding.stations.filter { !own.contains($0) }
        known[peer] = Opinion(
            misses: finding.stations.isEmpty ? (before?.misses ?? 0) + 1 : 0,
            otherStations: others, at: now)
        opinions[address] = known
        if let station = others.first(where: { before?.otherStations.contains($0) ?? false }) {
            return .isContested(by: station)
        }
        guard finding.stations.isEmpty else { return .nothing }
        let deniers = known.filter { $0.value.misses >= Self.missLimit }.keys.sorted()
        let isHeard = known.contains { $0.value.misses == 0 }
        let isCredible = deniers.count >= 2 || peers.count == 1 && finding.isHearing
        guard !isHeard, isCredible, !deniers.isEmpty else { return .isDoubted }
        return .isUnheard(by: deniers)
    }

    /// Gives an address up. Returns until when it is not to be taken again.
    mutating func giveUp(_ address: IPAddress, at now: Instant) -> Instant {
        opinions[address] = nil
        let old = givenUp[address].flatMap { $0.until.duration(to: now) <= Self.longestHoldOff ? $0.times : nil } ?? 0
        let time = min(Self.holdOff * (1 << min(old, 6)), Self.longestHoldOff)
        let until = now.advanced(by: time)
        givenUp[address] = (old + 1, until)
        return until
    }

    /// Forgets what was found about addresses that are no longer this node's.
    mutating func forget(where isOver: (IPAddress) -> Bool, at now: Instant) {
        lookedAt = now
        opinions = opinions.filter { !isOver($0.key) }
        givenUp = givenUp.filter { $0.value.until.duration(to: now) <= Self.longestHoldOff }
    }

    /// The first address that other nodes could not hear this node answer for, and that it does not take again yet.
    var unheard: IPAddress? { givenUp.filter { lookedAt < $0.value.until }.keys.min() }
}
