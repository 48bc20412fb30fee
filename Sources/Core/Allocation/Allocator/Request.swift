import KubeWatch
import Wire

/// Why a Service's request is not valid.
enum RequestError: Error, Hashable {
    case fieldAndAnnotation(String, String)
    case badAddress(String)
    case tooManyAddresses(String)
    case wrongFamily(String, [AddressFamily])

    /// What is wrong.
    var cause: String {
        switch self {
        case .fieldAndAnnotation(let field, let annotation):
            "spec.loadBalancerIP asks for \(field) and the annotation loadBalancerIPs for \(annotation)"
        case .badAddress(let text): "\"\(text)\" is not an IP address"
        case .tooManyAddresses(let text):
            "the annotation loadBalancerIPs names more than one address per family: \"\(text)\""
        case .wrongFamily(let text, let families):
            "\"\(text)\" contains no \(families.map(\.rawValue).joined(separator: " or ")) address"
        }
    }

    /// What would help.
    var cure: String {
        switch self {
        case .fieldAndAnnotation: "use one of them"
        case .badAddress: "correct spec.loadBalancerIP or the annotation loadBalancerIPs"
        case .tooManyAddresses: "keep one of each family, and create a Service for each other address"
        case .wrongFamily: "check the Service's spec.ipFamilies"
        }
    }
}

/// What a Service asks for.
struct Request: Hashable {
    /// The requested addresses, at most one per family: those of spec.loadBalancerIP and the annotation
    /// `loadBalancerIPs`. If there is neither, those that annotations of kube-vip or Cilium name, if a pool holds them.
    var addresses: [IPAddress] = []
    /// The requested pool: the annotation `address-pool`.
    var pool: String?
    /// The families that it needs an address of, the primary one first. All addresses are of one pool.
    var families: [AddressFamily]
    /// Whether one of two families is enough while the other has no address.
    var isSecondOptional: Bool
    /// The settings for sharing the address.
    var sharing: Sharing
    /// The Service's UID.
    var uid: String
    /// The pools whose `serviceAllocation` is for other Services.
    var closedPools: Set<String> = []
    /// The pools of which that is not known yet: the Service keeps an address of theirs, and gets no new one.
    var undecidedPools: Set<String> = []
    /// The parts of the request that are ignored, and why.
    var ignoredParts: [IgnoredPart] = []

    /// A part of a Service's request that is ignored.
    enum IgnoredPart: Hashable, CustomStringConvertible {
        /// 0.0.0.0 or ::, by which kube-vip is asked for an address of a DHCP server. It is honoured if there is a DHCP
        /// pool.
        case anyAddress(String)
        /// An annotation of another load balancer names something that is in no pool, or no address.
        case inNoPool(String, annotation: String)
        case misspelt(Service.MisspeltAnnotation)

        /// What is ignored, and what happens instead.
        var description: String {
            switch self {
            case .anyAddress(let text): "\(text) is not a specific address: the Service gets one from a pool"
            case .inNoPool(let text, let annotation):
                "the annotation \(annotation) asks for \(text), which is in no pool: the Service gets another address "
                    + "until you add this one to a pool"
            case .misspelt(let annotation):
                "the annotation \(annotation.written) is not known: did you mean metallb.io/\(annotation.meant)?"
            }
        }
    }

    /// What `service` asks for, given these pools.
    init(_ service: Service, in pools: Pools) throws(RequestError) {
        families = service.families
        isSecondOptional = families.count > 1 && service.ipFamilyPolicy == .preferDual
        pool = service.metalLBAnnotation(Annotation.pool)
        sharing = Sharing(service)
        uid = service.metadata.uid
        ignoredParts = service.misspeltAnnotations.map(IgnoredPart.misspelt)
        for index in pools.pools.indices {
            guard let allocation = pools.pools[index].allocation else { continue }
            let name = pools.pools[index].name
            switch allocation.allowsService(service) {
            case true?: break
            case false?: closedPools.insert(name)
            case nil: undecidedPools.insert(name)
            }
        }
        let field = service.loadBalancerIP.flatMap(Service.trimmedOrNilIfBlank)
        let annotation = service.metalLBAnnotation(Annotation.addresses)
        for text in [field, annotation].compactMap({ $0 }) {
            let named = try parseAddresses(text)
            guard addresses.allSatisfy({ old in named.allSatisfy { $0.family != old.family || $0 == old } }) else {
                throw .fieldAndAnnotation(field ?? "", annotation ?? "")
            }
            addresses += named.filter { !addresses.contains($0) }
        }
        if addresses.isEmpty { readThirdPartyOrExternalIPs(of: service, in: pools) }
        if pool == nil, addresses.isEmpty, let leasing = pools.pools.first(where: \.isLeased) {
            let others = ignoredParts.filter { if case .anyAddress = $0 { false } else { true } }
            if others.count < ignoredParts.count { (pool, ignoredParts) = (leasing.name, others) }
        }
        let wanted = families.compactMap { family in addresses.first { $0.family == family } }
        if wanted.isEmpty, !addresses.isEmpty, let text = field ?? annotation { throw .wrongFamily(text, families) }
        addresses = wanted
    }

    /// The addresses in `text`, at most one of either family, with commas or white space in between.
    private mutating func parseAddresses(_ text: String) throws(RequestError) -> [IPAddress] {
        var found: [IPAddress] = []
        for word in Self.words(in: text) {
            guard let address = IPAddress(word) else { throw .badAddress(word) }
            guard address.rawValue != 0 else {
                ignoredParts.append(.anyAddress(word))
                continue
            }
            guard !found.contains(address) else { continue }
            guard !found.contains(where: { $0.family == address.family }) else { throw .tooManyAddresses(text) }
            found.append(address)
        }
        return found
    }

    /// Reads the addresses that annotations of other load balancers name, for people who move from those to lbd; if
    /// there are none, those in spec.externalIPs.
    private mutating func readThirdPartyOrExternalIPs(of service: Service, in pools: Pools) {
        for annotation in Annotation.thirdPartyAddresses {
            guard let text = service.text(ofAnnotation: annotation) else { continue }
            for word in Self.words(in: text) {
                guard let address = IPAddress(word), pools.pool(holding: address) != nil else {
                    let isAny = IPAddress(word)?.rawValue == 0
                    let remark = isAny ? IgnoredPart.anyAddress(word) : .inNoPool(word, annotation: annotation)
                    if !ignoredParts.contains(remark) { ignoredParts.append(remark) }
                    continue
                }
                addresses.append(address)
            }
            return
        }
        // The controllers of Gateways write there which address they want.
        for address in service.externalIPs.compactMap({ IPAddress($0) })
        where pools.pool(holding: address) != nil && !addresses.contains(where: { $0.family == address.family }) {
            addresses.append(address)
        }
    }

    private static func words(in text: String) -> [String] {
        text.split { $0 == "," || $0.isWhitespace }.map(String.init)
    }

    /// Whether `address` may be one of the Service's.
    func allows(_ address: IPAddress, in pools: Pools) -> Bool {
        guard families.contains(address.family), let holder = pools.pool(holding: address),
            !holder.isDeprecatedAddress(address), !closedPools.contains(holder.name)
        else { return false }
        if let asked = addresses.first(where: { $0.family == address.family }) { return address == asked }
        return pool.map(holder.matchesName) ?? true
    }

    /// Whether the Service may get a new address of `pool`.
    func mayGetNewAddress(from pool: Pool) -> Bool {
        !closedPools.contains(pool.name) && !undecidedPools.contains(pool.name)
    }

    /// Whether the Service may get an address of `pool` that it does not name.
    func allowsAutoAssignment(from pool: Pool) -> Bool {
        mayGetNewAddress(from: pool)
            && (self.pool.map(pool.matchesName) ?? (pool.isAutoAssigned || addresses.contains(where: pool.contains)))
    }

    /// Whether `held`, with at most one address per family, is what the Service requests.
    func isSatisfied(by held: [IPAddress], in pools: Pools) -> Bool {
        let isEnough = held.count == families.count || isSecondOptional && !held.isEmpty
        return isEnough && held.allSatisfy { allows($0, in: pools) }
            && Set(held.map { pools.pool(holding: $0)?.name }).count <= 1 && addresses.allSatisfy(held.contains)
    }
}

/// What a Service asks for, valid or not. It is compared to see whether the Service has changed it.
typealias ParsedRequest = Result<Request, RequestError>

extension Service {
    /// The most warnings about one Service: each becomes an Event.
    private static let warningLimit = 8

    /// Warnings about the ignored parts of the Service's `request` and of its annotations for lbd.
    func ignoredSettingWarnings(for request: Request?) -> ArraySlice<String> {
        let ignored = request?.ignoredParts.map(\.description) ?? []
        return (ignored + Spelling.unknownAnnotationWarnings(annotations.keys)).prefix(Self.warningLimit)
    }

    /// What the Service requests, given these pools, or why that is not valid.
    func parsedRequest(in pools: Pools) -> ParsedRequest {
        Result { () throws(RequestError) in try Request(self, in: pools) }
    }
}
