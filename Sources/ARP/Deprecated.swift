public import Wire

extension Announcer {
    /// The name of `idleCheckDue` up to 0.6.
    @available(*, deprecated, renamed: "idleCheckDue")
    public var lookDue: Instant? { idleCheckDue }

    /// The name of `beginIdleClientCheck(at:)` up to 0.6.
    @available(*, deprecated, renamed: "beginIdleClientCheck(at:)")
    public mutating func lookForIdleClients(at now: Instant) -> Set<IPAddress> { beginIdleClientCheck(at: now) }

    /// The name of `hostsPerShareNode(at:)` up to 0.6.
    @available(*, deprecated, renamed: "hostsPerShareNode(at:)")
    public func loads(at now: Instant) -> [IPAddress: [MACAddress: Int]] { hostsPerShareNode(at: now) }
}

extension AnnouncerTransport {
    /// The name of `isShareNode(for:at:)` up to 0.6.
    @available(*, deprecated, renamed: "isShareNode(for:at:)")
    public func carries(_ host: IPAddress, at address: IPAddress) -> Bool? { isShareNode(for: host, at: address) }

    /// The name of `replyToQueuedRequests()` up to 0.6.
    @available(*, deprecated, renamed: "replyToQueuedRequests()")
    public func answerWaiting() { replyToQueuedRequests() }

    /// The name of `storeSocketsForRestart()` up to 0.6.
    @available(*, deprecated, renamed: "storeSocketsForRestart()")
    public func bequeath() { storeSocketsForRestart() }
}

extension Filter {
    /// The name of `conflictDetection(of:in:includingProbes:)` up to 0.6.
    @available(*, deprecated, renamed: "conflictDetection(of:in:includingProbes:)")
    public static func bearers(of family: AddressFamily, in ranges: [AddressRange], seekers: Bool) -> Filter {
        conflictDetection(of: family, in: ranges, includingProbes: seekers)
    }
}

extension ProberTransport {
    /// The name of `storeSocketsForRestart()` up to 0.6.
    @available(*, deprecated, renamed: "storeSocketsForRestart()")
    public func bequeath() { storeSocketsForRestart() }
}

extension Resolver {
    /// The name of `LocalInterface` up to 0.6.
    @available(*, deprecated, renamed: "LocalInterface")
    public typealias Station = LocalInterface
}

extension ResolverTransport {
    /// The name of `resolve(_:)` up to 0.6.
    @available(*, deprecated, renamed: "resolve(_:)")
    public func ask(_ question: ScopedAddress) { resolve(question) }
}
