import Wire
import XMLReader

/// IPv4 forwards by UPnP IGD 1 and 2.
struct IGDConnection: Client {
    private static let types = ["WANIPConnection:2", "WANIPConnection:1", "WANPPPConnection:1"]
    private static let (noSuchEntry, conflict, onlyPermanentLeases) = (714, 718, 725)
    /// How the description of each of lbd's forwards begins.
    private static let label = "lbd "

    private let service: SOAPService
    /// A router without one can still remove forwards.
    private let externalAddress: IPAddress?
    /// The forwards that may be requested without a lifetime.
    var permanent: Set<Forward> = []
    /// The forwards that UPnP has not granted. One like them may have been made by hand.
    var unconfirmed: Set<Forward> = []

    init(_ link: any Link) throws(Refusal) {
        let services = try SOAPService.find(Self.types, over: link)
        guard let first = services.first else { throw .silent }
        // DSL routers list connections that are not in use.
        for service in services {
            guard case .done(let results) = try service.call("GetExternalIPAddress"),
                let address = IPAddress(results["NewExternalIPAddress"] ?? ""), address.rawValue != 0
            else { continue }
            self.service = service
            externalAddress = address
            return
        }
        service = first
        externalAddress = nil
    }

    func add(_ forward: Forward) throws(Refusal) -> Grant {
        guard let externalAddress else { throw .notPublic(nil) }
        var seconds = Forward.lifetimeSeconds
        var reply = try request(forward, leaseSeconds: seconds)
        if reply == .fault(Self.onlyPermanentLeases) {
            guard permanent.contains(forward) else { throw .unrecorded(.upnp, isPermanent: true) }
            seconds = 0
            reply = try request(forward, leaseSeconds: seconds)
        }
        if reply == .fault(Self.conflict), case .done(let existing) = try lookUp(forward),
            let target = Self.target(of: existing)
        {
            guard target == forward.target, Self.hasLabel(existing) else { throw .taken(by: target) }
            // This router does not renew.
            try remove(forward)
            reply = try request(forward, leaseSeconds: seconds)
        }
        if case .fault = reply, externalAddress.isPrivate { throw .notPublic(externalAddress) }
        try reply.results()
        let external = SocketAddress(externalAddress, port: forward.externalPort)
        return Grant(external: external, lifetime: seconds == 0 ? nil : .seconds(seconds))
    }

    func remove(_ forward: Forward) throws(Refusal) {
        var isListed: Bool = false
        if case .done(let existing) = try lookUp(forward), let target = Self.target(of: existing) {
            // Another host may have the port by now, and not every router protects it.
            if target != forward.target || unconfirmed.contains(forward) && !Self.hasLabel(existing) { return }
            isListed = true
        }
        let reply = try service.call("DeletePortMapping", Self.key(forward))
        // miniupnpd also replies NoSuchEntryInArray if it fails to delete the entry.
        if isListed || reply != .fault(Self.noSuchEntry) { try reply.results() }
    }

    private func request(_ forward: Forward, leaseSeconds: UInt32) throws(Refusal) -> SOAPService.Reply {
        let rest: SOAPService.Arguments = [
            ("NewInternalPort", "\(forward.target.port)"), ("NewInternalClient", "\(forward.target.address)"),
            ("NewEnabled", "1"), ("NewPortMappingDescription", Self.label + forward.service.prefix(48)),
            ("NewLeaseDuration", "\(leaseSeconds)"),
        ]
        return try service.call("AddPortMapping", Self.key(forward) + rest)
    }

    private func lookUp(_ forward: Forward) throws(Refusal) -> SOAPService.Reply {
        try service.call("GetSpecificPortMappingEntry", Self.key(forward))
    }

    private static func hasLabel(_ mapping: Element) -> Bool {
        mapping["NewPortMappingDescription"]?.hasPrefix(label) == true
    }

    private static func target(of mapping: Element) -> SocketAddress? {
        SocketAddress("\(mapping["NewInternalClient"] ?? ""):\(mapping["NewInternalPort"] ?? "")")
    }

    private static func key(_ forward: Forward) -> SOAPService.Arguments {
        [
            ("NewRemoteHost", ""), ("NewExternalPort", "\(forward.externalPort)"),
            ("NewProtocol", forward.transport.rawValue.uppercased()),
        ]
    }
}
