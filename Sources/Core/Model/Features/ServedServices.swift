import KubeWatch

/// The Services that lbd serves, in no order. This shares the Balancer's table, so the cost of going through them falls
/// on the thread that does it.
package struct ServedServices: Sequence, Hashable, Sendable {
    let all: [ObjectKey: Service]
    let settings: Settings
    let leftToServiceLB: Set<ObjectKey>
    /// How many there are.
    package let count: Int

    /// A value with these fields.
    package init(all: [ObjectKey: Service], settings: Settings, leftToServiceLB: Set<ObjectKey> = [], count: Int) {
        (self.all, self.settings, self.leftToServiceLB, self.count) = (all, settings, leftToServiceLB, count)
    }

    /// Skips the Services of other types and classes, and ServiceLB's.
    package func makeIterator() -> LazyFilterSequence<[ObjectKey: Service].Values>.Iterator {
        all.values.lazy.filter { settings.serves($0) && !leftToServiceLB.contains($0.metadata.key) }.makeIterator()
    }
}
