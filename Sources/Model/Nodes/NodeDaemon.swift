import Wire

/// What the daemon of another node has last told about itself.
package struct NodeDaemon: Hashable, Sendable {
    /// The random number of its process; nil if another process has been heard since.
    package var instance: UInt64?
    /// The addresses of its usable interfaces, with their prefix lengths.
    package var networks: [Prefix]

    /// A daemon with these properties.
    package init(instance: UInt64?, networks: [Prefix]) { (self.instance, self.networks) = (instance, networks) }
}
