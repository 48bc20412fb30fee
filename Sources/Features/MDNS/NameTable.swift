import KubeWatch
import Model
import Wire

/// Which name in `.local` leads to which Service. Every node comes to the same table from the same objects and
/// `Reservations`.
///
/// Names that people have written down, in an annotation or a route, come before those made of a Service's own name.
/// Among equals a name stays with its holder, and a free one goes to the older object.
struct NameTable {
    /// The most names: their announcements have to fit a socket's buffer.
    static let limit = 1_000
    /// The most names in one Service's annotations, or in one route.
    static let objectLimit = 200

    /// A name of a Service.
    struct Entry {
        var name: String
        /// Where a browser finds it, if it is the host of a route whose controller the Service is.
        var ingressURL: String?
        /// Where a browser finds the Service itself; nil if it speaks no HTTP.
        var url: String?
    }

    /// The names of each Service, the best one first.
    private(set) var entries: [ObjectKey: [Entry]] = [:]
    /// The addresses of each name; none while its Service waits for one.
    private(set) var addresses: [String: [IPAddress]] = [:]
    /// The objects that lose names because the table is full, as messages name them.
    private(set) var cut: [String] = []
    /// The namespaces whose Services get no names, because they are too many.
    private(set) var crowded: [String] = []
    /// The names that are left out for another reason, up to `limit`.
    private(set) var omissions: [Omission] = []
    /// The reservations after these decisions.
    private(set) var reservations: Reservations
    /// The object that got each name, as messages name it.
    private var winners: [String: String] = [:]
    private let nodeNames: Set<String>

    /// The names that are left to devices.
    var taken: [Omission] { omissions.filter { if case .device = $0.reason { true } else { false } } }

    /// The table for the `services` that lbd serves. The `nodes` keep their names, also while they are switched off,
    /// and so do the devices that this node has `heard`.
    init(
        services: some Sequence<Service>, routes: [WebRoute], nodes: [String],
        reservations: Reservations = Reservations(), heard: [String: Reservations.Device] = [:], today: Int = 0
    ) {
        self.reservations = reservations
        nodeNames = Set(nodes.map { "\($0.prefix { $0 != "." }).local" })
        let all = uncrowded(services).sorted { ($0.createdAt, $0.metadata.key) < ($1.createdAt, $1.metadata.key) }
        let named = all.filter { Self.wantsNames($0.annotations) }
        let (hosts, orphans) = Wish.of(routes.filter { Self.wantsNames($0.annotations) }, controllers: all)
        // Default names first, so that they win when a namespace exceeds its share.
        let wishes = fitted(named.map(Wish.init(ownNameOf:)) + named.compactMap(Wish.init(annotationsOf:)) + hosts)
        let written = wishes.dropFirst(named.count).flatMap { wish in wish.names.map { Claim($0, wish) } }
        let own = wishes.prefix(named.count).filter { !$0.names.isEmpty }.map {
            (short: Claim(Wish.shortName(of: $0.service), $0), long: Claim(Wish.longName(of: $0.service), $0))
        }
        // A reinstalled route is still away until it has its address again.
        let present = Set(all.map(\.metadata.key) + routes.filter(\.hasStatus).map(\.metadata.key))
        updateReservations(written + own.flatMap { [$0.short, $0.long] }, present: present, heard: heard, today: today)
        for claim in written.filter(isHeld) + written.filter({ !isHeld($0) }) { grant(claim) }
        grantOwnNames(own)
        for route in orphans {
            for host in Wish.localHosts(of: route).prefix(min(Self.objectLimit, Self.limit - omissions.count)) {
                omit(host, of: route.title, .noController(route.kind, hasStatus: route.hasStatus))
            }
        }
    }

    /// The `wishes` with as many names as there is room for.
    private mutating func fitted(_ wishes: [Wish]) -> [Wish] {
        let fitted = zip(wishes, Wish.grants(wishes)).map { $0.limited(to: $1) }
        var told: Set<String> = []
        cut = fitted.filter(\.isCut).map(\.title).filter { told.insert($0).inserted }
        return fitted
    }

    /// At most `limit` of the `services`, since going through more at each change would take too long. The
    /// namespaces with the most are left out.
    private mutating func uncrowded(_ services: some Sequence<Service>) -> [Service] {
        let counts = Dictionary(services.lazy.map { ($0.metadata.key.namespace, 1) }, uniquingKeysWith: +)
        var left = counts.values.reduce(0, +)
        for (namespace, count) in counts.sorted(by: { ($0.value, $0.key) > ($1.value, $1.key) }) where left > Self.limit
        {
            crowded.append(namespace)
            left -= count
        }
        let without = Set(crowded)
        return services.filter { !without.contains($0.metadata.key.namespace) }
    }

    /// One name of a `Wish`.
    private struct Claim {
        let name: String
        let isValid: Bool
        let wish: Wish

        init(_ text: String, _ wish: Wish) {
            let valid = NameTable.localName(text)
            (name, isValid, self.wish) = (valid ?? Service.trimmedOrNilIfBlank(text) ?? text, valid != nil, wish)
        }
    }

    /// Records which holders are away, and the devices with wanted names. An object that is `present` and no longer
    /// asks for its name gives it up.
    private mutating func updateReservations(
        _ claims: [Claim], present: Set<ObjectKey>, heard: [String: Reservations.Device], today: Int
    ) {
        let wanted = Set(claims.filter(isHeld).map(\.name))
        for (name, holder) in reservations.holders {
            reservations.holders[name]?.goneDay = wanted.contains(name) ? nil : holder.goneDay ?? today
            if !wanted.contains(name), present.contains(holder.key) { reservations.holders[name] = nil }
        }
        // Until this node sees a Service's address, an answer may come from a node that has seen it already.
        for claim in claims
        where claim.isValid && !nodeNames.contains(claim.name) && !claim.wish.service.ingress.isEmpty {
            guard let device = heard[claim.name], device.seenDay > reservations.devices[claim.name]?.seenDay ?? .min
            else { continue }
            reservations.devices[claim.name] = device
        }
        reservations.expire(today: today)
    }

    private func isHeld(_ claim: Claim) -> Bool { reservations.holders[claim.name]?.key == claim.wish.key }

    /// Gives each Service its short name, or else its long one. A long name stays for good, since people use it.
    private mutating func grantOwnNames(_ own: [(short: Claim, long: Claim)]) {
        for (short, long) in own.filter({ isHeld($0.short) }) + own.filter({ !isHeld($0.short) }) {
            var hasShortName = false
            if let reason = reservation(against: short, hasLongName: isHeld(long)) {
                omit(short.name, of: short.wish.title, reason)
            } else {
                hasShortName = grant(short)
            }
            if !hasShortName || isHeld(long) { grant(long) }
        }
    }

    /// Why a Service must leave a free short name to its holder.
    ///
    /// A deleted holder's name is lent to a Service that is new or in the same namespace: that is most likely the same
    /// application, moved. One that already has its long name has lived beside the holder, and is another.
    private func reservation(against claim: Claim, hasLongName: Bool) -> Omission.Reason? {
        guard winners[claim.name] == nil, let holder = reservations.holders[claim.name], !isHeld(claim),
            reservations.devices[claim.name] == nil
        else { return nil }
        guard holder.goneDay != nil else { return .held(by: "\(holder.key)") }
        return hasLongName && holder.key.namespace != claim.wish.key.namespace ? .reserved(for: holder.key) : nil
    }

    /// Gives the name to the claim's Service, or notes why not. Returns whether the Service has it now.
    @discardableResult
    private mutating func grant(_ claim: Claim) -> Bool {
        let (name, wish, service) = (claim.name, claim.wish, claim.wish.service)
        if let reason = omissionReason(for: claim) {
            if entries[service.metadata.key]?.contains(where: { $0.name == name }) == true { return true }
            omit(name, of: wish.title, reason)
            return false
        }
        // A second address of a family is one that the Service is leaving.
        let all = service.ingressAddresses
        addresses[name] = [AddressFamily.ipv4, .ipv6].compactMap { family in all.first { $0.family == family } }
        entries[service.metadata.key, default: []].append(
            Entry(name: name, ingressURL: wish.ingressURL(name), url: service.webPort?.url(at: name)))
        winners[name] = wish.title
        // A deleted holder stays, so that it gets the name back.
        if reservations.holders[name]?.goneDay == nil { reservations.holders[name] = .init(key: wish.key) }
        return true
    }

    private func omissionReason(for claim: Claim) -> Omission.Reason? {
        guard claim.isValid else { return claim.name.hasPrefix("*") ? .wildcard : .invalid }
        if nodeNames.contains(claim.name) { return .node }
        if let device = reservations.devices[claim.name] { return .device(device.address) }
        if let winner = winners[claim.name] { return .held(by: winner) }
        return addresses.count < Self.limit ? nil : .tableFull
    }

    private mutating func omit(_ name: String, of object: String, _ reason: Omission.Reason) {
        if omissions.count < Self.limit { omissions.append(Omission(name: name, object: object, reason: reason)) }
    }

    private static func wantsNames(_ annotations: [String: String]) -> Bool {
        guard let text = annotations[Service.namesAnnotation], text.utf8.count == 5 else { return true }
        return text.lowercased() != "false"
    }

    /// `text` in small letters and without a last dot; nil unless it is a host's name (RFC 1123) in `.local`.
    static func localName(_ text: String) -> String? {
        guard text.utf8.count <= 512, var name = Service.trimmedOrNilIfBlank(text)?.lowercased() else { return nil }
        if name.hasSuffix(".") { name.removeLast() }
        let areLabels = name.utf8.split(separator: UInt8(ascii: "."), omittingEmptySubsequences: false)
            .allSatisfy { (1...63).contains($0.count) && $0.allSatisfy(isInHostNames) }
        return areLabels && name.hasSuffix(".local") && name.utf8.count <= 253 ? name : nil
    }

    private static func isInHostNames(_ byte: UInt8) -> Bool {
        switch Unicode.Scalar(byte) {
        case "a"..."z", "0"..."9", "-": true
        default: false
        }
    }
}
