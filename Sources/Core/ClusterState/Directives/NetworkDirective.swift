public import ARP
public import Wire

/// What the Balancer asks of this node's interfaces: to answer for addresses, and to hear what other hosts do.
public enum NetworkDirective: Hashable, Sendable {
    /// Answer for an address from now on, and announce it.
    case take(ScopedAddress)
    /// Share the clients of an address out among nodes, whichever of them answers for it; nil ends that.
    case share(IPAddress, Share?)
    /// Answer for an address in place of its stalled owner; nil ends that.
    case proxy(IPAddress, Proxy?)
    /// Report by `Event.kernel` whether the kernel answers for the addresses of Services.
    case checkKernel
    /// True: answer for the addresses that were taken. False: keep silent for now, because other nodes may answer for
    /// them.
    case answer(Bool)
    /// Report the gateways on the interfaces with these indices, ascending, at once by `Event.gateways`.
    case findGateways(on: [UInt32])
    /// Ask by ARP or NDP which host has an address; report the answers by `Event.asked`.
    case ask(ScopedAddress)
    /// Try a TCP connection; report its end by `Event.connected`.
    case connect(SocketAddress)
    /// Find out whether another host has an address; report the result by `Event.probed`.
    case probe(ScopedAddress)
    /// Report by `Event.probed` every host that claims a pool address on the interfaces with these indices, ascending;
    /// replaces the interfaces of the last `watch`.
    case watch(on: [UInt32])
    /// Announce a claim once, now: another host claims the address.
    case defend(ScopedAddress)
    /// Announce all claims again: clients may have learnt another node's Ethernet address.
    case announceAll
    /// Answer the requests that wait in the sockets: the new owner will not see them.
    case answerWaiting
    /// Stop answering for an address.
    case release(ScopedAddress)
    /// The addresses of all pools in force, for the kernel's packet filter, ascending.
    case listen(for: [AddressRange])
}
