import Wire

/// How much goes wrong in a run, and what: each seed draws its own, since faults that are always there hide what
/// happens without them (swarm testing: Groce and others, 2012).
struct Weather {
    /// Applies to each packet and receiver independently.
    var lossPercent = 0
    var duplicationPercent = 0
    /// A packet's least delay, and the most that is added to it.
    var delay = Duration.microseconds(200)
    var jitter = Duration.microseconds(300)
    /// The share of packets that are late, and arrive after later ones.
    var stragglerPercent = 0
    var lateness = Duration.milliseconds(60)
    /// Whether connections to the API server break, its responses are late or lost, and watches lag and repeat events.
    var hasAPIFaults = false
    /// Whether the gossip uses the clients' cable, or else a network of its own.
    var isOneCable = true
    /// There is a router, which the nodes know.
    var hasGateway = true
    /// The share of wireless nodes, which send by unicast what others multicast.
    var wirelessPercent = 0
    /// The faults to draw from; one that is listed twice is twice as likely.
    var faults: [Fault] = []
    /// The longest time between two faults.
    var faultInterval = Duration.seconds(8)
    /// Services come and go.
    var hasChurn = false
    /// The share of Services with local traffic, which have no owner on nodes without their endpoints.
    var localTrafficPercent = 0

    /// No faults and no loss.
    static let fair = Weather()

    /// 5 % loss and jitter, and nothing else: no reason for an address to move.
    static let drizzle: Weather = {
        var weather = Weather()
        weather.lossPercent = 5
        weather.duplicationPercent = 1
        weather.jitter = .milliseconds(5)
        weather.stragglerPercent = 1
        return weather
    }()

    /// The worst faults of the API server and the nodes, but no packet loss.
    static let rough: Weather = {
        var weather = Weather()
        weather.hasAPIFaults = true
        weather.hasChurn = true
        weather.localTrafficPercent = 20
        weather.faults = [
            .freeze, .freeze, .freezeBriefly, .crash, .stop, .restart, .cutOff, .cutOffAll, .drop, .unplug,
        ]
        return weather
    }()

    /// The network is partitioned, and heals again.
    static let divided: Weather = {
        var weather = Weather()
        weather.hasChurn = true
        weather.faults = [.isolate, .split, .split]
        return weather
    }()

    init() {}

    /// Random conditions.
    init(using rng: inout PRNG) {
        lossPercent = [0, 0, 1, 5, 20].randomElement(using: &rng) ?? 0
        duplicationPercent = [0, 1, 10].randomElement(using: &rng) ?? 0
        delay = [.microseconds(150), .microseconds(600), .milliseconds(3)].randomElement(using: &rng) ?? delay
        jitter = [.microseconds(200), .milliseconds(2), .milliseconds(15)].randomElement(using: &rng) ?? jitter
        stragglerPercent = [0, 0, 1, 3].randomElement(using: &rng) ?? 0
        hasAPIFaults = Int.random(in: 0..<100, using: &rng) < 70
        isOneCable = Int.random(in: 0..<100, using: &rng) < 70
        hasGateway = Int.random(in: 0..<100, using: &rng) < 70
        wirelessPercent = [0, 0, 30, 100].randomElement(using: &rng) ?? 0
        hasChurn = Int.random(in: 0..<100, using: &rng) < 80
        localTrafficPercent = [0, 20].randomElement(using: &rng) ?? 0
        faultInterval = [.seconds(3), .seconds(8), .seconds(20)].randomElement(using: &rng) ?? faultInterval
        faults = Fault.allCases.filter { _ in Bool.random(using: &rng) }
        if !hasAPIFaults { faults.removeAll(where: \.isOfTheAPI) }
    }

    /// Whether two nodes hear each other well: a lost packet now and then.
    var isGood: Bool { lossPercent <= 5 }
}
