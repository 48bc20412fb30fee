import Wire

/// A running node has another address than the InternalIP of its Node.
package struct AddressChange: Hashable, Sendable {
    private let old: IPAddress
    /// The address that the node has now.
    package let new: IPAddress

    /// The change from the `old` address to the `new` one.
    package init(from old: IPAddress, to new: IPAddress) { (self.old, self.new) = (old, new) }

    /// The cause and the cure, to follow "its" or "this node's".
    package var problem: String {
        "address has changed from \(old) to \(new), but Kubernetes still uses the old one: reserve one of them for it "
            + "in the router, and restart k3s or the kubelet"
    }
}
