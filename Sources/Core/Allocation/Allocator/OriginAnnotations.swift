import KubeWatch
import Wire

/// The annotations in which lbd records the pool and DHCP lease of a Service's address. Terraform, `kubectl replace`
/// and operators remove what they have not written, and Git puts old values back. So removed values stay in effect, and
/// the leader rewrites what is missing or wrong.
extension Service {
    private static let originAnnotationKeys = [poolAnnotation, leaseAnnotation]

    /// The values of these annotations.
    var originAnnotations: [String?] { Self.originAnnotationKeys.map { annotations[$0] } }

    /// A copy with the origin annotations that it has lost since its version `old`, if it still has the same addresses.
    func restoringOriginAnnotations(from old: Service?) -> Service {
        guard let old, old.metadata.uid == metadata.uid, old.ingress == ingress, !ingress.isEmpty, isLoadBalancer else {
            return self
        }
        var service = self
        for key in Self.originAnnotationKeys where annotations[key] == nil {
            service.annotations[key] = old.annotations[key]
        }
        return service
    }
}

extension Allocator {
    /// Whether to rewrite the origin annotations of `service` now. If they are wrong, schedules that for later.
    mutating func popOrScheduleAnnotationRepair(for service: Service, with addresses: [IPAddress], at now: Instant)
        -> Bool
    {
        let key = service.metadata.key
        if assignments.annotationRepairs.popIfDue(key, at: now) { return true }
        guard let pool = addresses.first.flatMap(pools.pool(holding:)) else { return false }
        let lease = addresses.lazy.compactMap(dhcpLeases.holder).first
        let noted = service.annotations[Service.poolAnnotation]
        // A fixed address needs no annotation, and MetalLB 0.9 wrote none.
        let isRight =
            lease == nil
            ? noted == nil || noted == pool.name
            : noted == pool.name && service.annotations[Service.leaseAnnotation] == lease
        if !isRight { scheduleAnnotationRepair(for: key, at: now) }
        return false
    }
}

/// The Services whose origin annotations have to be rewritten, each with a growing delay: some program may remove them
/// each time.
struct AnnotationRepairs {
    private static let firstPause = Duration.seconds(1)
    private static let longestPause = Duration.seconds(3_600)

    private var losses: [ObjectKey: (pause: Duration, due: Instant, isOpen: Bool)] = [:]

    /// Schedules a rewrite of the annotations of the Service `key`, unless one is scheduled. Returns when it is due.
    mutating func scheduleRepair(for key: ObjectKey, at now: Instant) -> Instant {
        if let known = losses[key], known.isOpen { return known.due }
        let pause = losses[key].map { min($0.pause * 2, Self.longestPause) } ?? Self.firstPause
        let due = now.advanced(by: pause)
        losses[key] = (pause, due, true)
        return due
    }

    /// Whether to rewrite the annotations of the Service `key` now. If so, that counts as done.
    mutating func popIfDue(_ key: ObjectKey, at now: Instant) -> Bool {
        guard let known = losses[key], known.isOpen, known.due <= now else { return false }
        losses[key]?.isOpen = false
        return true
    }

    mutating func forget(_ key: ObjectKey) { losses[key] = nil }
}
