import KubeWatch
import Model
import YAMLParser

/// The pools that an L2Advertisement or BGPAdvertisement is for.
struct PoolChoice {
    /// `ipAddressPools`.
    var names: Set<String> = []
    /// `ipAddressPoolSelectors`.
    var selectors: [LabelSelector] = []

    /// Whether it is for the pool `name` with these labels: for all if it chooses none.
    func includes(_ name: String, _ labels: [String: String]) -> Bool {
        names.isEmpty && selectors.isEmpty || names.contains(name) || selectors.contains { $0.matches(labels) }
    }
}

/// An L2Advertisement or BGPAdvertisement, and the pools that it is for.
struct Chooser<Advertisement> {
    let advertisement: Advertisement
    let object: YAML.Node
    let choice: PoolChoice
    /// How many values it adds to each of those pools: ten, and those of its `spec` that do not choose pools.
    let size: Int

    init(_ advertisement: Advertisement, _ object: YAML.Node, _ choice: PoolChoice) {
        (self.advertisement, self.object, self.choice) = (advertisement, object, choice)
        let choosing = ["ipAddressPools", "ipAddressPoolSelectors"].compactMap { object["spec"]?[$0]?.size }
        size = 10 + (object["spec"]?.size ?? 0) - choosing.reduce(0, +)
    }
}

/// Reads MetalLB's custom resources. Each is turned into the equivalent part of the ConfigMap, as far as that has words
/// for it.
extension PoolsReader {
    /// The kinds that only show how things stand, and the one that has MetalLB's operator install it.
    private static let ignored = ["ServiceL2Status", "ServiceBGPStatus", "ConfigurationState", "MetalLB"]
    /// The most values of all advertisements together. Like an alias, each counts again for each pool that it selects.
    private static let maximumAdvertisedValues = 500_000

    /// The configuration that `objects` are together.
    mutating func pools(ofResources objects: [YAML.Node]) -> Pools {
        let objects = parts(objects) { ($0.objectKind, $0.objectName) }
        let ours = objects.filter(\.isMetalLBs)
        let others = objects.filter { !$0.isMetalLBs && !$0.hasMetalLBsKind }
        for object in objects where !object.isMetalLBs && object.hasMetalLBsKind {
            diagnostics.warn(
                "ignoring this \(object.objectKind), which is not in MetalLB's API group: write "
                    + "\"apiVersion: metallb.io/v1beta1\"", at: object.location)
        }
        if let first = others.first {
            let kinds = quotedList(Set(others.map(\.objectKind)).sorted())
            let subject = others.count == 1 ? "an object" : "\(others.count) objects"
            diagnostics.warn("ignoring \(subject) that lbd does not need: \(kinds)", at: first.location)
        }
        var resources = Dictionary(grouping: ours, by: \.objectKind)
        func pop(_ kind: String) -> [YAML.Node] { resources.removeValue(forKey: kind) ?? [] }
        // First the parts that others refer to by name.
        pop("Community").forEach { readCommunity($0) }
        pop("BFDProfile").forEach { readProfile(ofResource: $0) }
        let bgpPeers = pop("BGPPeer")
        peerNames = Set(bgpPeers.compactMap(\.objectName))
        poolNames = Set((resources["IPAddressPool"] ?? []).compactMap(\.objectName))
        let peers = peers(bgpPeers) { $0.peer(ofResource: $1) }
        let l2Advertisements = pop("L2Advertisement").compactMap { l2Advertisement($0) }
        let bgpAdvertisements = pop("BGPAdvertisement").compactMap { bgpAdvertisement($0) }
        var room = Self.maximumAdvertisedValues
        let pools = pop("IPAddressPool").compactMap { object -> Pool? in
            guard room >= 0, var pool = pool(ofResource: object) else { return nil }
            let labels = object["metadata"]?["labels"].flatMap { self.labels($0, "labels") } ?? [:]
            pool.l2Advertisements = choosers(of: pool.name, labels, among: l2Advertisements, &room).map(\.advertisement)
            let routed = choosers(of: pool.name, labels, among: bgpAdvertisements, &room)
            let blocks = routed.isEmpty ? [:] : Self.blocks(of: pool.ranges)
            for chooser in routed { check(chooser, against: blocks) }
            pool.advertisements = routed.map(\.advertisement)
            if pool.l2Advertisements.isEmpty, !pool.advertisements.isEmpty { pool.announcementProtocol = .bgp }
            if !pool.isAnnounced { warnOfSilence(pool, at: object.location) }
            return pool
        }
        for object in resources.filter({ !Self.ignored.contains($0.key) }).values.joined() {
            let hint =
                object.objectKind == "AddressPool"
                ? ": write the kind IPAddressPool, without protocol, and an L2Advertisement or a BGPAdvertisement" : ""
            diagnostics.error("lbd does not know the kind \(quoted(object.objectKind))\(hint)", at: object.location)
        }
        return Pools(pools: pools, peers: peers, communities: communities)
    }

    /// Those of `all` that are for the pool `name`. Their values are taken from `room`.
    private mutating func choosers<Advertisement>(
        of name: String, _ labels: [String: String], among all: [Chooser<Advertisement>], _ room: inout Int
    ) -> [Chooser<Advertisement>] {
        guard room >= 0 else { return [] }
        let chosen = all.filter { $0.choice.includes(name, labels) }
        let advice = "merge advertisements, or narrow them with ipAddressPools"
        for chooser in chosen.dropFirst(Self.maximumAdvertisements) {
            diagnostics.error(
                "more than \(Self.maximumAdvertisements) advertisements select the same pool: \(advice)",
                at: chooser.object.location)
        }
        room -= chosen.reduce(0) { $0 + $1.size }
        // Of equals the last, which is the newest: without an older one, addresses would not be announced.
        if room < 0, let largest = chosen.reversed().max(by: { $0.size < $1.size }) {
            diagnostics.error(
                "the advertisements have more than \(Self.maximumAdvertisedValues) values, counted for each pool that "
                    + "they select: \(advice)", at: largest.object.location)
        }
        return chosen
    }

    private mutating func warnOfSilence(_ pool: Pool, at location: YAML.Location) {
        diagnostics.warn(
            "no L2Advertisement selects the pool \(quoted(pool.name)), so its addresses are not announced: add "
                + "{apiVersion: metallb.io/v1beta1, kind: L2Advertisement, metadata: {name: all}}", at: location)
    }

    // MARK: Parts of resources

    /// Reads `object` as an item of the ConfigMap. `names` has the item's key for each key of `spec`; `others` are the
    /// keys that only the resource has, for `read` to take from its second argument. Errors name the keys of the
    /// resource.
    mutating func translate<Value>(
        _ object: YAML.Node, _ names: [String: String], others: [String], isNamed: Bool = false,
        _ read: (inout PoolsReader, _ item: YAML.Node, _ spec: Section) -> Value?
    ) -> Value? {
        let empty = YAML.Node(location: object.location, content: .mapping([]))
        let spec = object["spec"].flatMap { $0.isNull ? nil : $0 } ?? empty
        let title = "the spec of \(["I", "L"].contains(object.objectKind.first) ? "an" : "a") "
        let known = names.keys.sorted() + others
        guard let section = Section(spec, title + object.objectKind, keys: known, &diagnostics),
            case .mapping(let written) = spec.content
        else { return nil }
        var entries = written.compactMap { entry in
            // A misspelt key has just been reported. It is not to be reported as missing too.
            let meant = known.contains(entry.key) ? nil : diagnostics.key(meantBy: entry.key, among: known)
            let key = names[entry.key] ?? meant.flatMap { names[$0] }
            return key.map { YAML.Entry(key: $0, keyLocation: entry.keyLocation, value: entry.value) }
        }
        if isNamed, let name = object["metadata"]?["name"] {
            entries.append(YAML.Entry(key: "name", keyLocation: name.location, value: name))
        }
        let count = diagnostics.count
        let value = read(&self, YAML.Node(location: object.location, content: .mapping(entries)), section)
        diagnostics.rename(Dictionary(names.map { ($1, $0) }) { first, _ in first }, after: count)
        return value
    }

    /// The texts in the list under `key`.
    mutating func texts(_ key: String, of section: Section) -> Set<String> {
        Set(section.items(key, &diagnostics).compactMap { $0.text("an item of \(key)", &diagnostics) })
    }

    /// The pools that an advertisement with this `spec` is for.
    mutating func choice(of spec: Section) -> PoolChoice {
        let names = texts("ipAddressPools", of: spec)
        // Without any, the pools are somewhere else.
        for name in names.sorted() where !poolNames.isEmpty && !poolNames.contains(name) {
            diagnostics.warn("there is no IPAddressPool \(quoted(name))", at: spec.location(of: "ipAddressPools"))
        }
        return PoolChoice(
            names: names,
            selectors: selectors("ipAddressPoolSelectors", of: spec, .resource))
    }

    // MARK: IPAddressPool

    private mutating func pool(ofResource object: YAML.Node) -> Pool? {
        let names = ["addresses": "addresses", "autoAssign": "auto-assign", "avoidBuggyIPs": "avoid-buggy-ips"]
        return translate(object, names, others: ["serviceAllocation"], isNamed: true) { reader, item, spec in
            var pool = reader.pool(item, announcement: .layer2)
            pool?.allocation = reader.allocation(of: spec)
            // MetalLB's webhook refuses "dhcp" among the addresses.
            if object["metadata"]?["annotations"]?[CustomResource.dhcpAnnotation]?.string == "true" {
                pool?.isLeased = true
                pool?.ranges.removeAll { $0.family == .ipv4 }
            }
            return pool
        }
    }

    private mutating func allocation(of spec: Section) -> ServiceAllocation? {
        let keys = ["priority", "namespaces", "namespaceSelectors", "serviceSelectors"]
        guard let section = spec.section("serviceAllocation", keys: keys, &diagnostics) else { return nil }
        return ServiceAllocation(
            priority: section.integer("priority", in: Int(Int32.min)...Int(Int32.max), &diagnostics) ?? 0,
            namespaces: texts("namespaces", of: section),
            namespaceSelectors: selectors("namespaceSelectors", of: section, .resource),
            serviceSelectors: selectors("serviceSelectors", of: section, .resource))
    }
}
