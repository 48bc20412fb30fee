import NetLink
import Netfilter
internal import Synchronization
import System
import Wire

/// Applies plans to the kernel. That may take seconds, so it is not for the loop.
final class DataPlane: Sendable {
    private struct State {
        /// What the kernel has; nil for the previous daemon's tables.
        var installed: Plan.Table?
        var overdue: Set<IPAddress> = []
    }

    private let kernel: KernelTable
    private let redirects = KernelTable("lbd-redirects", isOwned: true)
    private let state: Mutex<State>

    init(inherited: NFTables?) {
        kernel = KernelTable("lbd", isOwned: true, inherited: inherited)
        state = Mutex(State(installed: inherited == nil ? Plan.Table() : nil))
    }

    /// Has the kernel check a sample table for each address's family, and discard it. This also loads its modules,
    /// which would otherwise delay the first bypass. Returns what is wrong.
    func check(for addresses: [IPAddress]) -> String? {
        var sample = Plan.Table()
        for address in addresses {
            for (port, choice) in [(UInt16(1), Route.Choice.random), (2, .affinity)] {
                let end = SocketAddress(address, port: port)
                sample.routes[Destination(transport: .tcp, address: end)] = Route(
                    scope: .cluster, choice: choice, living: [end])
            }
        }
        do throws(Errno) {
            try kernel.check { Ruleset(sample, overdue: [], family: $0) }
            try redirects.check(Ruleset.redirects)
            return nil
        } catch {
            return "\(error)"
        }
    }

    /// Installs the plan's table, and then frees the flows that are stuck.
    func apply(_ plan: Plan) -> Outcome {
        state.withLock { state in
            var outcome = plan.outcome
            do throws(Errno) {
                try install(plan.table, overdue: plan.overdue, &state)
            } catch {
                outcome.problem = "\(error)"
                // The old table would lead to endpoints that may be gone.
                try? install(Plan.Table(), overdue: [], &state)
                return outcome
            }
            if plan.table.replacesPods, !redirects.isInstalled { try? redirects.replace(by: Ruleset.redirects) }
            // Without this, the flows only take longer to fail.
            outcome.resetCounts = (try? Self.freeFlows(plan)) ?? [:]
            return outcome
        }
    }

    /// Takes the next step for each connection that was redirected from a pod that is back. Returns whether there was
    /// one. `make` is only called if there are redirected connections.
    func sweep(_ make: () -> Sweeps.Sweep) -> Bool {
        let dump = Flow.dump(marked: Redirect.redirected.rawValue)
        let flows = try? Conntrack.flows(in: dump) {
            Redirect(rawValue: $0.mark).contains(.redirected) && $0.connection.state <= TrackedConnection.established
        }
        guard let flows, let table = state.withLock({ $0.installed }) else { return false }
        guard !flows.isEmpty else {
            if !table.replacesPods { redirects.release() }
            return false
        }
        if !redirects.isInstalled { try? redirects.replace(by: Ruleset.redirects) }
        let sweep = make()
        let steps = flows.compactMap { flow in
            // A connection that is being opened is not idle.
            let redirect = Redirect(rawValue: flow.mark).union(flow.isEstablished ? [] : .asked)
            return sweep.step(for: redirect, to: flow.destination, table).map { (flow, $0) }
        }
        try? Self.performRedirectSteps(steps)
        return !steps.isEmpty
    }

    private static func performRedirectSteps(_ steps: [(Flow, Redirect.Step)]) throws(Errno) {
        let conntrack = try ConntrackSocket()
        for (flow, step) in steps {
            let connection = flow.connection
            switch step {
            case .watch(let bits):
                try? conntrack.send(connection.marking(set: bits.rawValue, clear: Redirect.answered.rawValue))
            case .close:
                try? conntrack.send(connection.update, connection.marking(set: Redirect.closing.rawValue, clear: 0))
                let peer = connection.peer
                try? RawSocket(peer.address.family).send(Tickle.packet(from: flow.server, to: peer), to: peer.address)
            case .delete: try? conntrack.send(flow.deletion)
            }
        }
    }

    /// Leaves the tables to the next daemon, once a running `apply` has ended.
    func bequeath() { state.withLock { _ in kernel.bequeath() } }

    private func install(_ table: Plan.Table, overdue: Set<IPAddress>, _ state: inout State) throws(Errno) {
        if table != state.installed {
            try kernel.replace { Ruleset(table, overdue: overdue, family: $0) }
        } else if overdue != state.overdue {
            let families = Set(table.routes.keys.map(\.address.address.family))
            try kernel.refill(in: families) { Ruleset.overdueSet(overdue, family: $0) }
        }
        (state.installed, state.overdue) = (table, overdue)
    }

    /// Deletes and resets flows as the plan says. Returns how many it has reset, by node.
    private static func freeFlows(_ plan: Plan) throws(Errno) -> [String: Int] {
        guard !plan.table.routes.isEmpty else { return [:] }
        func treatment(_ flow: Flow) -> Plan.Treatment {
            Destination.Transport(rawValue: flow.transport).map { transport in
                plan.treatment(
                    of: Destination(transport: transport, address: flow.destination), server: flow.server.address,
                    isEstablished: transport == .udp ? flow.isStream : flow.isEstablished)
            } ?? .keep
        }
        let flows = try Conntrack.flows { treatment($0) != .keep }
        try Conntrack.delete(flows.filter { treatment($0) == .delete })
        let established = flows.filter { treatment($0) != .delete }
        var counts: [String: Int] = [:]
        for (family, flows) in Dictionary(grouping: established, by: \.client.address.family) {
            let conntrack = try ConntrackSocket()
            let socket = try RawSocket(family)
            for flow in flows {
                // The table's reset leaves the entry in place, where it would catch the client's next connection from
                // that port.
                guard case .reset(let node) = treatment(flow),
                    (try? conntrack.send(flow.connection.retired.update)) != nil
                else { continue }
                // As the dead pod's own reply, which NetworkPolicies let through. A client that this does not reach is
                // reset when it next sends.
                let peer = flow.connection.peer
                try? socket.send(Tickle.packet(from: flow.server, to: peer), to: peer.address)
                counts[node, default: 0] += 1
            }
        }
        return counts
    }
}
