import Heartbeat
import SWIM
import Testing
import Wire

@testable import Allocation
@testable import Balancer

/// Daemons with a bug that was put in on purpose, and where it shows.
struct Mutant: CustomTestStringConvertible {
    /// Where the bug shows.
    enum Place: Equatable {
        /// A rule is broken during the random faults or after them.
        case turmoil
        /// A dead owner is not replaced in time.
        case failover
        /// An address changes its owner though nothing is wrong.
        case calm
        /// No node announces an address while its owner stops.
        case handOver
        /// An address changes its owner when a node returns.
        case homecoming
        /// A fault that passes does harm.
        case outage(ShortOutage)
        /// A wrong verdict about a host does harm.
        case host(HostFault)
        /// A sick node is not bypassed, or a healthy one is.
        case pods(SickNode)
        /// lbd says something that is not true, or that the owner does not need.
        case story(Story)
        /// A port forward leads to the next Service at its address.
        case forwardRace
    }

    /// The seeds to try.
    private static let seeds = UInt64(0)..<400

    var name: String
    var place = Place.turmoil
    var plant: @Sendable (inout Scenario) -> Void

    var testDescription: String { name }

    static let all: [Mutant] = [
        Mutant(name: "a leader has no deadline, and its follower does not wait") { scenario in
            scenario.timing.renewDeadline = .seconds(1_000_000)
            scenario.timing.requestTimeout = .zero
        },
        Mutant(name: "a leader does not wait for the writes of the process before it") { scenario in
            scenario.weather?.faults = [.crash, .restart]
            scenario.weather?.faultInterval = .seconds(3)
            scenario.mutations.balancer = .forgetsFormerWrites
            // A leader that probes an address first has waited long enough by then.
            scenario.probes = false
        },
        Mutant(name: "a leader that stops releases its Lease while a write is under way") { scenario in
            scenario.weather?.faults = [.stop]
            scenario.mutations.balancer = .releasesEarly
            // As above.
            scenario.probes = false
        },
        Mutant(name: "a leader does not wait for the last writes of MetalLB's controller") { scenario in
            scenario.weather?.faults = [.drop]
            scenario.hasMetalLB = true
            scenario.mutations.balancer = .followsMetalLBAtOnce
        },
        Mutant(name: "the address of a write without an answer is free at once") {
            $0.mutations.balancer = .forgetsReservations
        },
        Mutant(name: "pools that are gone for a moment take the addresses along") {
            $0.hasResources = true
            $0.mutations.balancer = .hasNoOrphanGrace
        },
        Mutant(name: "a new leader does not renew the leases of the one before it") {
            $0.useDHCP()
            $0.mutations.balancer = .abandonsLeases
        },
        Mutant(name: "a daemon that may not read the ConfigMap serves nothing") {
            // Without faults, only the restart of all daemons shows it.
            $0.weather = .fair
            $0.restartsAll = true
            $0.mutations.balancer = .needsConfigMap
        },
        Mutant(name: "the leader does not hear of port forwards") {
            $0.useForwards()
            $0.mutations.hidesForwards = true
        },
        Mutant(name: "a leader gives an address away without listing the Leases", place: .forwardRace) {
            $0.mutations.balancer = .trustsLeaseWatch
        },
        Mutant(name: "a node asks the router without listing the Services", place: .forwardRace) {
            $0.mutations.trustsServiceWatch = true
        },
        Mutant(name: "that a link is down is not heeded") { $0.mutations.balancer = .ignoresLinks },
        Mutant(name: "gossip and beats are not heeded", place: .failover) {
            $0.mutations.balancer = .trustsLeasesAlone
        },
        Mutant(name: "a member does not refute") { $0.mutations.gossip = .neverRefutes },
        Mutant(name: "an owner does not beat", place: .failover) { $0.mutations.heartbeats = .sendsNoHeartbeats },
        Mutant(name: "an owner is silent without anybody being asked", place: .calm) {
            $0.mutations.heartbeats = .skipsProbes
        },
        Mutant(name: "a node that takes an address over does not count its epoch up", place: .homecoming) {
            $0.mutations.balancer = .keepsEpoch
        },
        Mutant(name: "of two registers the earlier one holds", place: .homecoming) {
            $0.mutations.balancer = .prefersEarlier
        },
        Mutant(name: "of two registers that are equally late each node keeps the one that it heard first") {
            $0.weather?.faults = [.freezeBriefly, .stall, .crash]
            $0.mutations.balancer = .prefersFirstReceived
        },
        Mutant(name: "a node answers for what another has taken") {
            $0.weather = .divided
            $0.mutations.balancer = .neverConcedes
        },
        Mutant(name: "a node that was away answers at once") { $0.mutations.balancer = .skipsResync },
        Mutant(name: "a daemon that stops does not wait for its heirs", place: .handOver) {
            $0.mutations.balancer = .stopsAtOnce
        },
        Mutant(name: "failed nodes are not bypassed") {
            $0.useFailingHosts(.fair)
            $0.mutations.installsNoTable = true
        },
        Mutant(name: "a bypass ends before kube-proxy has dropped the endpoint") {
            $0.useFailingHosts(.fair)
            $0.mutations.forgetsDroppedEndpoints = true
        },
        Mutant(name: "a node with a stale view and a current one take an address from each other") {
            $0.useRollouts(.fair)
            // Then the number of moves is the only rule about stale views that holds before the faults end.
            $0.weather?.hasAPIFaults = true
            $0.mutations.balancer = .trustsOwnView
        },
        Mutant(name: "a node with a stale view takes an address back") {
            $0.useRollouts(.fair)
            $0.mutations.balancer = .trustsOwnView
        },
        Mutant(name: "a node with a stale view does not give way") {
            $0.useRollouts(.fair)
            $0.mutations.balancer = .ignoresStaleView
        },
        Mutant(name: "a terminating endpoint counts as a ready one") {
            $0.useRollouts(.fair)
            $0.mutations.balancer = .ignoresTermination
        },
        Mutant(name: "connections are never handed over, so no address follows its pod") {
            $0.useRollouts(.fair)
            $0.mutations.losesHandovers = true
        },
        Mutant(name: "a new owner lets the pods reset unknown connections at once", place: .outage(.cable)) {
            $0.mutations.balancer = .hasNoGrace
        },
        Mutant(name: "an address leaves the node of its only pod", place: .outage(.restartOfK3s)) {
            $0.mutations.balancer = .ignoresOnlyPods
        },
        Mutant(name: "a node that reaches nobody resets connections", place: .outage(.wholeSwitch)) {
            $0.mutations.balancer = .trustsItself
        },
        Mutant(name: "a node that reaches nobody takes addresses", place: .outage(.longCable)) {
            $0.mutations.balancer = .trustsItself
        },
        Mutant(name: "an address follows its pod despite session affinity", place: .outage(.lostPodWithAffinity)) {
            $0.mutations.balancer = .ignoresAffinity
        },
        Mutant(name: "an owner that returns late keeps its idle connections", place: .outage(.longCable)) {
            $0.mutations.balancer = .forgetsLateOwners
        },
        Mutant(name: "a hiccup costs clients with session affinity their pods", place: .outage(.cable)) {
            $0.mutations.balancer = .keepsAfterHiccup
        },
        Mutant(name: "a proxy keeps its redirected connections", place: .outage(.cable)) {
            $0.mutations.keepsRedirects = true
        },
        Mutant(name: "the entries of a deleted pod hold an address back", place: .outage(.deletedPod)) {
            $0.mutations.keepsLeftovers = true
        },
        Mutant(name: "a stalled owner loses its addresses", place: .host(.stall)) {
            $0.mutations.balancer = .ignoresStalls
        },
        Mutant(name: "a failover waits for the probe of the host", place: .host(.powerCut)) {
            $0.mutations.balancer = .waitsForProbe
        },
        Mutant(name: "an access point passes for a dead owner", place: .host(.powerCutBehindProxyARP)) {
            $0.mutations.balancer = .trustsProxyARP
        },
        Mutant(name: "a NetworkPolicy looks like a sick node", place: .pods(.policy)) {
            $0.mutations.balancer = .blamesShieldedPods
        },
        Mutant(name: "a hung node is not bypassed", place: .pods(.hung)) { $0.mutations.installsNoTable = true },
        Mutant(name: "an app is up while its pods hang", place: .story(.deadCard)) {
            $0.mutations.hidesFailedPods = true
        },
        Mutant(name: "an incident ends before its apps are back", place: .story(.crashLoopAfterBoot)) {
            $0.mutations.endsWithItsCause = true
        },
        Mutant(name: "a reboot raises an alarm", place: .story(.reboot)) { $0.mutations.hidesMaintenance = true },
        Mutant(name: "nodes behind a dead uplink win an address", place: .host(.secondSwitch)) {
            $0.mutations.balancer = .yieldsToAnyClaim
        },
        Mutant(name: "a node that is alone trusts an old reply of its gateway", place: .host(.twoOutages)) {
            $0.mutations.balancer = .trustsOldReplies
        },
        Mutant(name: "an old Lease renewal revives a node", place: .host(.stopsWithoutTheServer)) {
            $0.mutations.balancer = .trustsOldRenewals
        },
        Mutant(name: "one beat that is missing is too much", place: .calm) { scenario in
            scenario.mutations.heartbeatTiming.limitThousandths = 1_050
            // A false alarm alone moves nothing.
            scenario.mutations.balancer = .ignoresStalls
            // Otherwise the limit would soon grow with the lost heartbeats.
            scenario.mutations.heartbeatTiming.longestLimit = scenario.mutations.heartbeatTiming.limit
            scenario.mutations.heartbeatTiming.inquiryCount = 1
            scenario.mutations.heartbeatTiming.directCount = 1
        },
    ]

    /// The first seed that exposes the bug, and the violation. One that also occurs without the bug does not count.
    func find() -> (seed: UInt64, finding: String)? {
        var scenario = Scenario()
        scenario.weather = .rough
        scenario.turmoil = .seconds(45)
        plant(&scenario)
        var control = scenario
        control.mutations = .nothing
        control.timing = LeaseTiming()
        for seed in Self.seeds {
            if let finding = finding(seed: seed, scenario), self.finding(seed: seed, control) == nil {
                return (seed, finding)
            }
        }
        return nil
    }

    private func finding(seed: UInt64, _ scenario: Scenario) -> String? {
        switch place {
        case .turmoil:
            var world = World(seed: seed, scenario)
            world.run()
            return world.checker.violation
        case .failover:
            let time = Trial.timeToReplaceAnOwner(seed: seed, .fair, scenario.mutations) ?? .zero
            return time > FailoverTests.aim ? "replaced after \(time)" : nil
        case .handOver:
            let gap = Trial.gapOfAStop(seed: seed, .fair, scenario.mutations) ?? .zero
            return gap > .zero ? "not answered for \(gap)" : nil
        case .homecoming:
            return Trial.changeAtReturn(seed: seed, .fair, scenario.mutations)
        case .outage(let outage):
            return outage.harm(seed: seed, scenario.mutations)
        case .host(let fault):
            return fault.harm(seed: seed, scenario.mutations)
        case .pods(let fault):
            return fault.harm(seed: seed, scenario.mutations)
        case .story(let story):
            return story.falsehood(seed: seed, scenario.mutations)
        case .forwardRace:
            return World.raceForwardWithDeletion(seed: seed, scenario.mutations)
        case .calm:
            // With less loss, even one ping nearly always corrects a hasty suspicion.
            var weather = Weather.drizzle
            weather.lossPercent = 15
            return Trial.firstFalseAlarm(seed: seed, within: .seconds(60), weather, scenario.mutations)
        }
    }
}
