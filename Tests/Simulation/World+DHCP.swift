import DHCP
import Wire

@testable import Balancer

/// The pool `dhcp`: each daemon's DHCP client, and the router's server on the LAN.
extension World {
    enum DHCPStep {
        case question(Message)
        /// A broadcast of the server comes to a node.
        case answer(Int, [UInt8])
    }

    mutating func lease(_ event: DHCP.Client.Event, by daemon: Daemon) {
        guard daemon.frozenUntil == nil else { return daemon.inbox.append(.dhcp(event)) }
        daemon.dhcpEvents.append(event)
        while let event = daemon.dhcpEvents.begin() {
            for directive in traced(daemon.dhcp.handle(event, at: now, using: &rng), of: daemon) {
                switch directive {
                case .send(let frame, on: _):
                    guard daemon.isLinkUp, lan.carries(from: daemon.index, to: daemons.count, at: now), !isLost(lan)
                    else { break }
                    schedule.add(.dhcp(.question(frame.message)), at: now.advanced(by: delay()))
                // The router has no DNS server.
                case .ask: break
                case .wake(at: let instant): wake(.dhcp, of: daemon, at: instant)
                case .report(let report): deliver(.dhcp(report), to: daemon)
                }
            }
            daemon.dhcpEvents.end()
        }
    }

    mutating func perform(_ step: DHCPStep) {
        switch step {
        case .question(let message):
            defer { checkForwards() }
            guard let frame = dhcpServer?.answer(message, at: now) else { return }
            Log.line("the DHCP server sends \(frame.message.yourAddress) to \(message.clientHardwareAddress)", at: now)
            var writer = ByteWriter()
            frame.write(to: &writer)
            for daemon in daemons where lan.carries(from: daemons.count, to: daemon.index, at: now) && !isLost(lan) {
                schedule.add(.dhcp(.answer(daemon.index, writer.bytes)), at: now.advanced(by: delay()))
            }
        case .answer(let index, let bytes):
            guard daemons[index].isAlive, daemons[index].isLinkUp else { return }
            lease(.received(bytes[...], on: Daemon.interfaceIndex), by: daemons[index])
        }
    }

    /// More than a lease time after the last fault: the router has leased exactly the addresses of the Services, so
    /// that it gives them to no other host.
    mutating func checkLeases() {
        guard let leased = dhcpServer?.leased(at: now) else { return }
        let used = Set(server.services.values.filter(\.isLoadBalancer).flatMap(\.ingressAddresses))
        checker.require(used.isSubset(of: leased), "\(used.subtracting(leased).sorted()) have no lease", at: now)
        checker.require(leased.isSubset(of: used), "\(leased.subtracting(used).sorted()) are leased in vain", at: now)
    }
}

extension APIServer {
    /// The pools that the rules are checked against. A leased one may hold whatever the router gives out.
    var possiblePools: Pools? {
        guard var pools = pools?.pools else { return nil }
        for index in pools.pools.indices where pools.pools[index].isLeased {
            pools.pools[index].ranges = Prefix(DHCPServer.network).map { [$0.range] } ?? []
        }
        return pools
    }
}
