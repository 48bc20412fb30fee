public import ARP
public import Wire

/// What the Balancer asks of this node's interfaces: to announce addresses, and to report what other hosts do.
public enum NetworkDirective: Hashable, Sendable {
    /// Reply to ARP or NDP for an address from now on, and announce it.
    case take(ScopedAddress)
    /// Share the clients of an address out among nodes, whichever of them announces it; nil ends that.
    case share(IPAddress, Share?)
    /// Reply for an address in place of its stalled owner; nil ends that.
    case proxy(IPAddress, Proxy?)
    /// Report by `Event.kernel` whether the kernel replies to ARP for the addresses of Services.
    case checkKernel
    /// True: reply for the addresses that were taken. False: stop replying for now, because other nodes may announce
    /// them.
    case answer(Bool)
    /// Report the gateways on the interfaces with these indices, ascending, at once by `Event.gateways`.
    case findGateways(on: [UInt32])
    /// Resolve an address by ARP or NDP; report the replies by `Event.asked`.
    case ask(ScopedAddress)
    /// Try a TCP connection; report its end by `Event.connected`.
    case connect(SocketAddress)
    /// Find out whether the program in a pod accepts a TCP connection; report that by `Event.podProbed`.
    case probePod(SocketAddress)
    /// Find out whether another host has an address; report the result by `Event.probed`.
    case probe(ScopedAddress)
    /// Report by `Event.probed` every host that claims a pool address on the interfaces with these indices, ascending;
    /// replaces the interfaces of the last `watch`.
    case watch(on: [UInt32])
    /// Announce a claim once, now: another host claims the address.
    case defend(ScopedAddress)
    /// Announce all claims again: clients may have learnt another node's MAC address.
    case announceAll
    /// Reply to the requests that wait in the sockets: the new owner, or the new interface, will not see them.
    case answerWaiting
    /// Stop announcing an address.
    case release(ScopedAddress)
    /// The addresses of all active pools, for the kernel's packet filter, ascending.
    case listen(for: [AddressRange])
}
