import Balancer
import KubeWatch
import Wire

/// The names of Services in `.local`: keeps the `Responder` in step with the cluster.
struct Names {
    /// How long changes are collected, and how often suspended names look for a confirmation.
    private static let delay = Duration.milliseconds(500)
    /// How often reservations expire, and the devices that have one are asked whether they are still there.
    private static let upkeepPeriod = Duration.seconds(3_600)

    enum Event {
        /// These parts of the view have changed.
        case changed(Set<ClusterView.Part>)
        case received(Message, from: SocketAddress, on: Channel)
        /// The sockets of these channels are open now, and the others not.
        case listening([Channel: [Prefix]])
        /// The instant of the last `Directive.wake` has come. `today` counts days from 1970.
        case timer(ClusterView, today: Int)
    }

    enum Directive: Hashable {
        case wake(at: Instant)
        case watchIngresses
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
    private(set) var areIngressesForbidden = false
    /// The addresses of each name. Until there is a `table`, they are those of the previous daemon.
    private var addresses: [String: [IPAddress]]
    private var store = ReservationStore()
    private var sightings = Sightings()
    private var reviewAt: Instant?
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
            let matters = table == nil || !parts.isDisjoint(with: [.phase, .services, .ingresses, .nodes, .namesLease])
            if matters { reviewAt = min(reviewAt ?? soon, soon) }
        case .received(let message, from: let source, on: let channel):
            directives = respond(to: .received(message, from: source, on: channel), at: now)
        case .listening(let channels):
            directives = respond(to: .channels(channels), at: now)
        case .timer(let view, let today):
            wakeAt = nil
            let confirmedAt = view.confirmedAt
            let isConfirmed = responder.suspended.values.contains { $0 < confirmedAt ?? $0 }
            if isConfirmed || reviewAt.map({ $0 <= now }) == true { directives = review(view, today: today, at: now) }
            directives += respond(to: .timer, at: now)
        }
        let due = [wakeAt, reviewAt, responder.deadline, responder.suspended.isEmpty ? nil : soon].compactMap { $0 }
        guard let next = due.min(), next != wakeAt else { return directives }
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
                if !isOutdated { sightings.note(name, address, at: now) }
            }
        }
        return directives
    }

    /// Decides anew which names this node answers for.
    private mutating func review(_ view: ClusterView, today: Int, at now: Instant) -> [Directive] {
        reviewAt = nil
        guard view.phase != .leaving else { return [] }
        (isOutdated, areIngressesForbidden) = (view.isOutdated, view.areIngressesForbidden)
        var directives: [Directive] = []
        if view.phase == .current {
            guard let ingresses = view.ingresses else { return [.watchIngresses] }
            directives = assign(view, ingresses, today: today, at: now)
        }
        let new = isOutdated ? [:] : table?.addresses.filter { !$0.value.isEmpty } ?? addresses
        if new != addresses { directives.append(.save(new.mapValues { $0.map(\.description) })) }
        addresses = new
        // A saved address may be another Service's by now, unless this node still announces it.
        let names = table == nil ? addresses.filter { !view.announced.isDisjoint(with: $0.value) } : addresses
        let confirmedAt = table == nil || isOutdated ? nil : view.confirmedAt
        directives += respond(
            to: .publish(view.phase == .aside ? [:] : names, withdrawing: confirmedAt != nil), at: now)
        guard let confirmedAt else { return directives }
        return directives + respond(to: .confirmed(confirmedAt), at: now) + keepReservations(view, at: now)
    }

    /// Makes the table anew.
    private mutating func assign(_ view: ClusterView, _ ingresses: [Ingress], today: Int, at now: Instant)
        -> [Directive]
    {
        if store.adopt(view.namesLease) { sightings = Sightings() }
        sightings.forget(where: view.isServiceAddress)
        store.reservations.devices = store.reservations.devices.filter { !view.isServiceAddress($0.value.address) }
        let new = NameTable(
            services: view.services, ingresses: ingresses, nodes: Array(view.nodes.keys),
            reservations: store.reservations,
            heard: view.confirmedAt.map { sightings.devices(before: $0, today: today, at: now) } ?? [:], today: today)
        let logged = Set(table?.taken.map(\.name) ?? [])
        (table, store.reservations) = (new, new.reservations)
        return new.taken.filter { !logged.contains($0.name) }.map { .logTaken($0.text(leaseNamespace: leaseNamespace)) }
    }

    private mutating func keepReservations(_ view: ClusterView, at now: Instant) -> [Directive] {
        var directives: [Directive] = store.takeWrite(isLeader: view.isLeader, at: now).map { [.store($0)] } ?? []
        if upkeepAt <= now {
            upkeepAt = now.advanced(by: Self.upkeepPeriod)
            directives += respond(to: .lookUp(table?.taken.map(\.name) ?? []), at: now)
        }
        reviewAt = min(store.writeAt ?? upkeepAt, upkeepAt)
        return directives
    }
}
