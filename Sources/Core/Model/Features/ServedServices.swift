import KubeWatch

/// The Services that lbd serves, in no order. This shares the Balancer's table, so the cost of going through them falls
/// on the thread that does it.
package struct ServedServices: Sequence, Hashable, Sendable {
    let all: [ObjectKey: Service]
    let settings: Settings
    /// How many there are.
    package let count: Int

    /// A value with these fields.
    package init(all: [ObjectKey: Service], settings: Settings, count: Int) {
        (self.all, self.settings, self.count) = (all, settings, count)
    }

    /// Skips the Services of other types and classes.
    package func makeIterator() -> LazyFilterSequence<[ObjectKey: Service].Values>.Iterator {
        all.values.lazy.filter(settings.serves).makeIterator()
    }
}
