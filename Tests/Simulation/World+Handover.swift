import KubeWatch
import NetLink
import Wire

@testable import Balancer
@testable import Connections

/// What a daemon's `ConnectionMover` holds.
final class MoverShell {
    typealias Event = Connections.HandoverController.Event

    var instance: Connections.HandoverController
    var events = Mailbox<Event>()

    /// The table of `Ruleset.takeover` that the kernel is being given.
    var held = Takeovers.Held()

    init(nodeName: String, number: UInt32, mutations: Mutation) {
        instance = Connections.HandoverController(nodeName: nodeName, number: number, mutations: mutations)
    }
}

/// The handover of connections, wired as `ConnectionMover` wires it. Unless the scenario has open connections, an owner
/// seems to have some to each serving endpoint, and every change of an entry succeeds.
extension World {
    /// Four endpoints fill more than one message.
    private static let connectionsPerEndpoint: UInt16 = 8
    private static let kernelTime = Duration.milliseconds(10)

    mutating func startMover(of daemon: Daemon, instance: UInt64) {
        guard scenario.hasCluster else { return }
        daemon.mover = MoverShell(
            nodeName: daemon.name, number: UInt32(truncatingIfNeeded: instance), mutations: scenario.mutations.balancer)
        plan(
            .tell(daemon.index, process: daemon.process, stream: nil, .feature(.handover(.supported))),
            within: Self.kernelTime)
    }

    mutating func updateMover(_ changes: Set<ViewPart>, of daemon: Daemon) {
        guard !changes.isDisjoint(with: [.hosts, .owned]), let view = daemon.balancer?.view,
            let surroundings = daemon.mover?.instance.takeovers.surroundings(in: view)
        else { return }
        move(.surroundings(surroundings), by: daemon)
    }

    mutating func fireMoverTimer(of daemon: Daemon) { move(.timer, by: daemon) }

    mutating func fetchConnections(_ request: HandoverRequest, by daemon: Daemon) { move(.fetch(request), by: daemon) }

    /// Handles a direct message. Returns false if it is not about a handover.
    mutating func receiveHandover(_ bytes: [UInt8], by daemon: Daemon) -> Bool {
        guard let message = try? Connections.Message(bytes) else { return false }
        move(.received(message), by: daemon)
        return true
    }

    mutating func move(_ event: MoverShell.Event, by daemon: Daemon) {
        guard daemon.isAlive, let shell = daemon.mover else { return }
        if case .held = event { machine(of: daemon)?.conntrack.held = shell.held }
        guard daemon.frozenUntil == nil else { return daemon.inbox.append(.mover(event)) }
        shell.events.append(event)
        while let event = shell.events.begin() {
            let directives = shell.instance.handle(event, at: now)
            for directive in traced(directives, of: daemon) { perform(directive, of: daemon) }
            shell.events.end()
        }
    }

    private mutating func perform(_ directive: Connections.HandoverController.Directive, of daemon: Daemon) {
        switch directive {
        case .send(let message, to: let node):
            if !scenario.mutations.losesHandovers { post(message.bytes, from: daemon, to: .member(node)) }
        case .list(let addresses, for: let node):
            let found = machine(of: daemon)?.conntrack.live.filter { addresses.contains($0.destination.address) }
            let slices = daemon.balancer?.view.routing.slices ?? EndpointSlices([])
            let listing = Connections.Listing(found ?? connections(to: addresses), slices: slices)
            finish(.listed(listing, for: node), of: daemon)
        case .connect(let endpoint):
            // Only these scenarios have pods to probe.
            let isProbed = scenario.hasOpenConnections && !scenario.mutations.keepsLeftovers
            let outcome = isProbed ? connect(to: endpoint, from: daemon) : .accepted
            let end = now.advanced(by: outcome == .failed ? Leftovers.timeout : Self.kernelTime)
            schedule.add(.mover(daemon.index, process: daemon.process, .connected(endpoint, outcome)), at: end)
        case .examine(let connections, _, let owner):
            let checks = Connections.Message.pages(of: connections).map { Installation.Check(node: owner, entries: $0) }
            finish(.installed(Installation(checks: checks)), of: daemon)
        case .check(_, for: let node): finish(.checked(areKnown: true, for: node), of: daemon)
        case .install(let connections, let participants, let mode):
            guard let view = daemon.balancer?.view else { return }
            let plan = Connections.Plan(
                connections, slices: view.routing.slices, participants: participants, hosts: view.hosts)
            var result = Installation(strandedCount: plan.strandedCount)
            for (node, group) in plan.connections.sorted(by: { $0.key < $1.key })
            where mode != .optional || plan.strandedCount == 0 {
                result.moved += group.compactMap { install($0, toPodOn: node, by: daemon) }
            }
            finish(.installed(result), of: daemon)
        case .redirect(let connections, for: let node):
            for each in connections { _ = machine(of: daemon)?.conntrack.replace(each, by: each.forwarded) }
            finish(.changed(for: node), of: daemon)
        case .expire(let connections, for: let node):
            for each in connections { machine(of: daemon)?.conntrack.retire(each) }
            finish(.changed(for: node), of: daemon)
        case .hold, .release: machine(of: daemon)?.conntrack.isHolding = directive == .hold
        case .holdUnknown(let held):
            daemon.mover?.held = held
            finish(.held, of: daemon)
        case .findPods(of: let addresses):
            guard let view = daemon.balancer?.view else { return }
            finish(.foundPods(view.routing.ports(of: addresses, onlyOn: view.nodesMissingDaemon)), of: daemon)
        case .report(let report): deliver(.feature(.handover(report)), to: daemon)
        case .log(let text, _): Log.line("\(daemon.name): \(text)", at: now)
        case .wake(at: let instant): wake(.mover, of: daemon, at: instant)
        }
    }

    /// The daemon's host, if its conntrack is simulated.
    private func machine(of daemon: Daemon) -> Machine? { scenario.hasOpenConnections ? machines[daemon.index] : nil }

    private func install(_ connection: TrackedConnection, toPodOn node: String, by daemon: Daemon)
        -> Installation.Moved?
    {
        guard node != daemon.name else {
            let isKnown = machine(of: daemon)?.conntrack.replace(connection.forwarded, by: connection) ?? true
            return isKnown ? Installation.Moved(connection: connection, node: node, source: nil) : nil
        }
        let entry = machine(of: daemon)?.conntrack.add(connection, masqueradingAs: daemon.address) ?? connection
        return Installation.Moved(connection: connection, node: node, source: entry.peer)
    }

    private mutating func finish(_ event: MoverShell.Event, of daemon: Daemon) {
        plan(.mover(daemon.index, process: daemon.process, event), within: Self.kernelTime)
    }

    private func connections(to addresses: ClosedRange<IPAddress>) -> [TrackedConnection] {
        let host = IPAddress.v4(Client.gateway)
        var connections: [TrackedConnection] = []
        for (key, service) in server.services.sorted(by: { $0.key < $1.key }) {
            guard let address = service.ingressAddresses.first(where: addresses.contains) else { continue }
            for endpoint in server.slices[key]?.endpoints ?? [] where endpoint.isServing {
                guard let pod = endpoint.address.flatMap({ IPAddress($0) }) else { continue }
                connections += (0..<Self.connectionsPerEndpoint).map { number in
                    let client = SocketAddress(host, port: 40_000 + number)
                    return TrackedConnection(
                        transport: TrackedConnection.tcp, client: client, destination: SocketAddress(address, port: 80),
                        server: SocketAddress(pod, port: 8_080), peer: client, state: TrackedConnection.established,
                        isAssured: true, timeoutSeconds: 86_400)
                }
            }
        }
        return connections
    }
}
