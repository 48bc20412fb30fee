import ClusterState
import KubeWatch
import Wire

/// The annotations by which lbd notes from where a Service has its address. Terraform, `kubectl replace` and operators
/// remove what they have not written, and Git puts old values back. So what was removed goes on counting, and the
/// leader notes again what is missing or wrong.
extension Service {
    private static let origins = [poolAnnotation, leaseAnnotation]

    /// The values of these annotations.
    var origin: [String?] { Self.origins.map { annotations[$0] } }

    /// The same Service with the notes that its version `old` had and this one has lost, while it keeps its addresses.
    func keepingOrigin(of old: Service?) -> Service {
        guard let old, old.metadata.uid == metadata.uid, old.ingress == ingress, !ingress.isEmpty, isLoadBalancer else {
            return self
        }
        var service = self
        for key in Self.origins where annotations[key] == nil { service.annotations[key] = old.annotations[key] }
        return service
    }
}

extension Allocator {
    /// Whether to write now from where `service` has its `addresses`. If the notes are wrong, that is planned.
    mutating func isOriginDue(of service: Service, with addresses: [IPAddress], at now: Instant) -> Bool {
        let key = service.metadata.key
        if assignments.lostOrigins.takeIfDue(key, at: now) { return true }
        guard let pool = addresses.first.flatMap(pools.pool(holding:)) else { return false }
        let lease = addresses.lazy.compactMap(dhcpLeases.holder).first
        let noted = service.annotations[Service.poolAnnotation]
        // A fixed address needs no note, and MetalLB 0.9 wrote none.
        let isRight =
            lease == nil
            ? noted == nil || noted == pool.name
            : noted == pool.name && service.annotations[Service.leaseAnnotation] == lease
        if !isRight { noteLostOrigin(of: key, at: now) }
        return false
    }
}

/// The Services whose notes have to be written again, each with a pause that grows: some program may remove them each
/// time.
struct LostOrigins {
    private static let firstPause = Duration.seconds(1)
    private static let longestPause = Duration.seconds(3_600)

    private var losses: [ObjectKey: (pause: Duration, due: Instant, isOpen: Bool)] = [:]

    /// The Service `key` has lost its notes. Returns when to write them again.
    mutating func note(_ key: ObjectKey, at now: Instant) -> Instant {
        if let known = losses[key], known.isOpen { return known.due }
        let pause = losses[key].map { min($0.pause * 2, Self.longestPause) } ?? Self.firstPause
        let due = now.advanced(by: pause)
        losses[key] = (pause, due, true)
        return due
    }

    /// Whether to write the notes of the Service `key` now. If so, that counts as done.
    mutating func takeIfDue(_ key: ObjectKey, at now: Instant) -> Bool {
        guard let known = losses[key], known.isOpen, known.due <= now else { return false }
        losses[key]?.isOpen = false
        return true
    }

    mutating func forget(_ key: ObjectKey) { losses[key] = nil }
}
