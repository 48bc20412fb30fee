import KubeWatch
import Model
import Wire

/// The names of Services in `.local`: keeps the `Responder` in step with the cluster.
struct Names {
    /// How long changes are collected, and how often suspended names look for a confirmation.
    private static let delay = Duration.milliseconds(500)
    /// How long the table stays as it is, for each Service. Making it anew takes about a hundredth of that.
    private static let restPerService = Duration.milliseconds(10)
    private static let longestRest = Duration.seconds(4)
    /// How often reservations expire, and the devices that have one are asked whether they are still there.
    private static let upkeepPeriod = Duration.seconds(3_600)

    enum Event {
        /// These parts of the view have changed.
        case changed(Set<ViewPart>)
        case received(Message, from: SocketAddress, on: Channel)
        /// The sockets of these channels are open now, and the others not.
        case listening([Channel: [Prefix]])
        /// The instant of the last `Directive.wake` has come. `today` counts days from 1970.
        case timer(any ClusterView, today: Int)
        /// The last `Directive.assign` has ended.
        case assigned(Assignment.Result, any ClusterView)
    }

    enum Directive: Hashable {
        case wake(at: Instant)
        case watchRoutes
        /// Run this on another thread.
        case assign(Assignment)
        case send(Message, to: SocketAddress, on: Channel)
        /// Keep the addresses of each name for the next daemon.
        case save([String: [String]])
        /// Write the Lease `lbd-names`.
        case store(String)
        /// Log that a device has a name.
        case logTaken(String)
    }

    let leaseNamespace: String
    private(set) var responder = Responder()
    /// nil until all lists are complete.
    private(set) var table: NameTable?
    private(set) var isOutdated = false
    /// The addresses of each name. Until there is a `table`, they are those of the previous daemon.
    private var addresses: [String: [IPAddress]]
    private var store = ReservationStore()
    private var sightings = Sightings()
    private var isAssigning = false
    private var reviewAt: Instant?
    private var restsUntil = Instant.zero
    private var upkeepAt = Instant.zero
    private var wakeAt: Instant?

    /// `saved` is from the last `Directive.save`; invalid entries are left out.
    init(saved: [String: [String]], leaseNamespace: String) {
        self.leaseNamespace = leaseNamespace
        addresses = saved.mapValues { $0.prefix(2).compactMap { IPAddress($0) } }
            .filter { NameTable.localName($0.key) == $0.key && !$0.value.isEmpty }
    }

    mutating func handle(_ event: Event, at now: Instant) -> [Directive] {
        var directives: [Directive] = []
        let soon = now.advanced(by: Self.delay)
        switch event {
        case .changed(let parts):
            let used: Set<ViewPart> = [.phase, .services, .routes, .nodes, .lease(ReservationStore.leaseName)]
            let matters = table == nil || !parts.isDisjoint(with: used)
            let due = max(soon, restsUntil)
            if matters { reviewAt = min(reviewAt ?? due, due) }
        case .received(let message, from: let source, on: let channel):
            directives = respond(to: .received(message, from: source, on: channel), at: now)
        case .listening(let channels):
            directives = respond(to: .channels(channels), at: now)
        case .timer(let view, let today):
            wakeAt = nil
            let confirmedAt = view.confirmedAt
            let isConfirmed = responder.suspended.values.contains { $0 < confirmedAt ?? $0 }
            let isDue = isConfirmed || reviewAt.map { $0 <= now } == true
            if isDue, !isAssigning { directives = review(view, today: today, at: now) }
            directives += respond(to: .timer, at: now)
        case .assigned(let result, let view):
            isAssigning = false
            if view.phase != .leaving { directives = adopt(result, in: view, at: now) }
        }
        let due = [wakeAt, isAssigning ? nil : reviewAt, responder.deadline, responder.suspended.isEmpty ? nil : soon]
        guard let next = due.compactMap({ $0 }).min(), next != wakeAt else { return directives }
        wakeAt = next
        // First, since carrying out another directive may cause an event that asks for an earlier instant.
        return [.wake(at: next)] + directives
    }

    private mutating func respond(to event: Responder.Event, at now: Instant) -> [Directive] {
        var directives: [Directive] = []
        for directive in responder.handle(event, at: now) {
            switch directive {
            case .send(let message, to: let target, on: let channel):
                directives.append(.send(message, to: target, on: channel))
            case .heard(let name, let address):
                if !isOutdated { sightings.record(name, address, at: now) }
            }
        }
        return directives
    }

    /// Decides anew which names this node answers for.
    private mutating func review(_ view: any ClusterView, today: Int, at now: Instant) -> [Directive] {
        reviewAt = nil
        guard view.phase != .leaving else { return [] }
        isOutdated = view.isOutdated
        guard view.phase == .current, !isOutdated else { return publish(in: view, withdrawing: false, at: now) }
        guard let routes = view.routes else { return [.watchRoutes] }
        if store.adopt(view.leases[ReservationStore.leaseName]) { sightings = Sightings() }
        sightings.forget(where: view.isServiceAddress)
        store.reservations.devices = store.reservations.devices.filter { !view.isServiceAddress($0.value.address) }
        isAssigning = true
        let assignment = Assignment(
            services: view.services, routes: routes, nodes: Array(view.nodes.keys),
            reservations: store.reservations,
            heard: view.confirmedAt.map { sightings.devices(before: $0, today: today, at: now) } ?? [:], today: today,
            confirmedAt: view.confirmedAt)
        restsUntil = now.advanced(by: min(Self.restPerService * assignment.services.count, Self.longestRest))
        return [.assign(assignment)]
    }

    /// Publishes a new table. Only a confirmed one withdraws records, ends suspensions and is stored.
    private mutating func adopt(_ result: Assignment.Result, in view: any ClusterView, at now: Instant) -> [Directive] {
        let (logged, taken) = (Set(table?.taken.map(\.name) ?? []), result.table.taken)
        (table, store.reservations) = (result.table, result.table.reservations)
        var directives = taken.filter { !logged.contains($0.name) }
            .map { Directive.logTaken($0.text(leaseNamespace: leaseNamespace)) }
        directives += publish(in: view, withdrawing: result.confirmedAt != nil, at: now)
        guard let confirmedAt = result.confirmedAt else { return directives }
        directives += respond(to: .confirmed(confirmedAt), at: now)
        let lease = view.leases[ReservationStore.leaseName]
        if store.beginWriteIfDue(of: result.text, over: lease, isLeader: view.isLeader, at: now) {
            directives.append(.store(result.text))
        }
        if upkeepAt <= now {
            upkeepAt = now.advanced(by: Self.upkeepPeriod)
            directives += respond(to: .lookUp(taken.map(\.name)), at: now)
        }
        reviewAt = [reviewAt, store.writeAt, upkeepAt].compactMap { $0 }.min()
        return directives
    }

    private mutating func publish(in view: any ClusterView, withdrawing: Bool, at now: Instant) -> [Directive] {
        let new = isOutdated ? [:] : table?.addresses.filter { !$0.value.isEmpty } ?? addresses
        let saving: [Directive] = new == addresses ? [] : [.save(new.mapValues { $0.map(\.description) })]
        addresses = new
        if view.phase == .duplicateName { return saving + respond(to: .publish([:], withdrawing: false), at: now) }
        // A saved address may be another Service's by now, unless this node still announces it.
        let names = table == nil ? new.filter { !view.announced.isDisjoint(with: $0.value) } : new
        return saving + respond(to: .publish(names, withdrawing: withdrawing), at: now)
    }
}
