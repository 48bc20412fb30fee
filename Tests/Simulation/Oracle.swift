import KubeWatch
import Reporting
import Wire

@testable import Bypass
@testable import Notifications

/// What clients really got, and what the owner's phone was told.
struct Oracle {
    /// What becomes of an app's requests.
    enum Truth { case answered, partlyLost, lost }

    /// A message on the phone.
    struct Delivery {
        var at: Instant
        var notification: Notifications.Notification
        var incidents: [Reporting.Incident]
        var isClockSet: Bool
    }

    /// The wall clock at the start of a run.
    static let epoch = 1_800_000_000
    /// How long lbd may call an app up that loses requests, or down that loses none.
    static let bound = Duration.seconds(20)
    /// How often the daemons' statements are compared with the truth.
    static let period = Duration.seconds(2)

    /// The truth about each app, by its Service, and since when it holds.
    var truths: [String: (truth: Truth, since: Instant)] = [:]
    /// When each app last lost all its requests, and when that began.
    var outages: [String: ClosedRange<Instant>] = [:]
    var phone: [Delivery] = []
    var isRouterOff = false
    /// The statements that are false, and since when.
    var falsehoods: [String: Instant] = [:]
    var comparedAt = Instant.zero
}

/// The rules about what lbd says. `Story` has those about the number of messages and their times.
extension World {
    mutating func consultOracle() {
        let services = server.services.values.filter(\.isLoadBalancer)
        oracle.truths = Dictionary(
            uniqueKeysWithValues: services.map { service in
                let (key, truth) = (service.metadata.key.description, truth(about: service))
                if let old = oracle.truths[key], old.truth == truth { return (key, old) }
                Log.line("the requests of \(key) are \(truth)", at: now)
                return (key, (truth, now))
            })
        for (key, each) in oracle.truths where each.truth == .lost { oracle.outages[key] = each.since...now }
        guard oracle.comparedAt.duration(to: now) >= Oracle.period else { return }
        oracle.comparedAt = now
        let found = daemons.filter { $0.isAwake && !$0.isLeaving }.flatMap(falsehoods)
        oracle.falsehoods = Dictionary(found.map { ($0, oracle.falsehoods[$0] ?? now) }, uniquingKeysWith: min)
        for (text, since) in oracle.falsehoods.sorted(by: { $0.key < $1.key }) {
            checker.require(since.duration(to: now) < Oracle.bound + scenario.proxyLag, text, at: now)
        }
    }

    private func falsehoods(of daemon: Daemon) -> [String] {
        (status(of: daemon)?.apps ?? []).compactMap { app in
            guard let truth = app.service.flatMap({ oracle.truths[$0] })?.truth,
                app.state == (truth == .answered ? .down : .up)
            else { return nil }
            let fate = truth == .answered ? "answered" : "lost"
            return "\(daemon.name) says that \(app.name) is \(app.state), but requests are \(fate)"
        }
    }

    mutating func receiveOnPhone(_ notices: [Ledger.Notice], from daemon: Daemon) {
        let notification = Notifications.Notification(
            notices, from: daemon.name, isTimeSynchronized: daemon.host.isClockSet(at: now)
        ) { "\($0 - Oracle.epoch)" }
        Log.line("the phone, from \(daemon.name): \(notification.title) | \(notification.message)", at: now)
        let earlier = oracle.phone.flatMap(\.incidents)
        let apps = status(of: daemon)?.apps ?? []
        for incident in notices.map(\.incident) where incident.end != nil {
            let alarm = earlier.last { $0.id == incident.id && $0.end == nil }
            let names: [String] = incident.apps + (alarm?.apps ?? [])
            for app in apps where names.contains(app.name) {
                // A new outage may have begun a moment ago.
                guard let (truth, since) = app.service.flatMap({ oracle.truths[$0] }), truth == .lost else { continue }
                checker.require(
                    since.duration(to: now) <= Oracle.bound + scenario.proxyLag,
                    "\"\(notification.message)\" comes while \(app.name) is down", at: now)
            }
        }
        oracle.phone.append(
            Oracle.Delivery(
                at: now, notification: notification, incidents: notices.map(\.incident),
                isClockSet: daemon.host.isClockSet(at: now)))
    }

    private func truth(about service: Service) -> Oracle.Truth {
        guard let address = service.ingressAddresses.first else { return .lost }
        let owners = daemons.filter { $0.claims.keys.contains { $0.address == address } && reachesClient($0.index) }
        // A frozen daemon may not know that its address has failed over.
        guard let entry = (owners.first(where: \.isAwake) ?? owners.first)?.index ?? node(for: address) else {
            return .lost
        }
        let answers = answers(to: service, through: entry)
        // Unless a daemon replies to ARP, only the clients that still have the MAC address get through.
        let isResolved =
            owners.contains(where: \.isAwake)
            || !owners.isEmpty && daemons.contains { $0.isAwake && $0.announcer.proxies[address] != nil }
        return !answers.contains(true) ? .lost : answers.contains(false) || !isResolved ? .partlyLost : .answered
    }

    /// Whether each pod replies to which the node `entry` sends requests.
    private func answers(to service: Service, through entry: Int) -> [Bool] {
        let key = service.metadata.key
        guard let number = replicas.map(\.service).first(where: { Self.key(of: $0) == key }) else {
            // The run has no pods for it. Unless it has hosts that fail, all endpoints work.
            let endpoints = (server.slices[key]?.endpoints ?? []).filter(\.isServing)
            let nodes = daemons.filter { node in endpoints.contains { $0.nodeName == node.name } }.map(\.index)
            return [nodes.contains { $0 == entry || !service.isTrafficLocal && connects(entry, $0) }]
        }
        let (machine, pods) = (machines[entry], replicas.filter { $0.service == number })
        let route = machine.table.routes[Destination(transport: .tcp, address: Replica.frontend(of: number))]
        return (route?.living ?? pods.flatMap(\.addresses).filter(machine.proxyTargets.contains)).map { target in
            pods.contains { $0.address == target && reaches($0, from: entry) && !hasHungPods($0.node) }
        }
    }

    /// lbd notices a single pod that hangs only by the kernel's record of its clients, which is not simulated.
    private func hasHungPods(_ node: Int) -> Bool { replicas.allSatisfy { $0.node != node || $0.isHung } }
}
