import Wire
import XMLReader

/// IPv6 pinholes by UPnP IGD 2. Adding one again sets its lifetime and returns its ID, so that needs no storing.
struct IGDFirewall: Client {
    private let service: SOAPService

    init(_ link: any Link) throws(Refusal) {
        guard let service = try SOAPService.find(["WANIPv6FirewallControl:1"], over: link).first else { throw .silent }
        self.service = service
    }

    func add(_ forward: Forward) throws(Refusal) -> Grant {
        _ = try request(forward, leaseSeconds: Forward.lifetimeSeconds)
        return Grant(external: forward.target, lifetime: .seconds(Forward.lifetimeSeconds))
    }

    func remove(_ forward: Forward) throws(Refusal) {
        let id = try request(forward, leaseSeconds: 10)
        try service.call("DeletePinhole", [("UniqueID", "\(id)")]).results()
    }

    private func request(_ forward: Forward, leaseSeconds: UInt32) throws(Refusal) -> UInt16 {
        let arguments: SOAPService.Arguments = [
            ("RemoteHost", ""), ("RemotePort", "0"), ("InternalClient", "\(forward.target.address)"),
            ("InternalPort", "\(forward.target.port)"), ("Protocol", "\(forward.transport.number)"),
            ("LeaseTime", "\(leaseSeconds)"),
        ]
        let results = try service.call("AddPinhole", arguments).results()
        guard let id = UInt16(results["UniqueID"] ?? "") else { throw .other("a malformed UPnP message") }
        return id
    }
}
