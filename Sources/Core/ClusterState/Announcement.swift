import KubeWatch

/// Where, and for which Services, this node announces a layer 2 address.
package struct Announcement: Hashable, Sendable {
    /// Ascending; never empty.
    package var interfaces: [UInt32]
    /// The Services that have the address, ascending.
    package internal(set) var services: [ObjectKey]

    /// An announcement on these `interfaces`.
    package init(interfaces: [UInt32], services: [ObjectKey] = []) {
        (self.interfaces, self.services) = (interfaces, services)
    }
}
