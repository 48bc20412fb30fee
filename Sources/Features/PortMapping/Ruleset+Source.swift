import Netfilter
import Wire

extension Ruleset {
    /// The SO_PRIORITY of the requests to the router. The value is arbitrary.
    static let requestPriority: UInt32 = 0x6C62_6403

    /// Makes those requests come from `source`, which is on no interface. Conntrack translates the replies back.
    init(sendingFrom source: IPAddress) {
        let isRequest = Statement.match(.priority, Self.requestPriority.nativeBytes)
        // A socket may get the port of an earlier one, and must not get its translation to another Service's address.
        let zone = Statement.originalZone(UInt16(truncatingIfNeeded: source.rawValue) | 0x8000)
        self.init(
            family: source.family,
            chains: [
                Chain(
                    name: "raw-output", base: .init(hook: .output, priority: -300),
                    rules: [[isRequest, .match(.transport, [Forward.Transport.udp.number]), zone]]),
                // Before any masquerading at 100.
                Chain(
                    name: "nat-postrouting", base: .init(isNAT: true, hook: .postrouting, priority: 80),
                    rules: [[isRequest, .translateSource(to: source)]]),
            ])
    }
}
