import Wire

/// The secrets that this node sends with and accepts: from the cluster, from a file, or from before the boot.
struct GossipSecrets {
    /// The secret of `secretFile`; nil if none is set or it cannot be read.
    private(set) var fileSecret: [UInt8]?
    var rotation: SecretRotation
    /// The cluster's secret, where this node has another one from a file. Nodes without the file use it.
    private var clusterSecrets: [[UInt8]]
    private let takesClusterSecret: Bool

    /// `kept` is from before the boot.
    init(kept: [[UInt8]], takesClusterSecret: Bool, at now: Instant) {
        self.takesClusterSecret = takesClusterSecret
        clusterSecrets = takesClusterSecret ? [] : kept
        rotation = SecretRotation(kept: takesClusterSecret ? kept : [], at: now)
    }

    /// The secret for sending; nil if none is known.
    var current: [UInt8]? { rotation.current }

    /// The other secrets that are accepted.
    var accepted: [[UInt8]] { rotation.others }

    /// The secrets of the nodes that lack this node's file.
    var ofOtherNodes: [[UInt8]] { clusterSecrets.filter { $0 != current } }

    /// The secrets to keep over a boot. One from a file is not among them: the file is there after a boot as well.
    var kept: [[UInt8]] { takesClusterSecret ? rotation.kept : clusterSecrets }

    /// Takes the `bytes` of the file as the secret, without line breaks at their end. Returns false if none are left.
    mutating func set(fromFile bytes: [UInt8], at now: Instant) -> Bool {
        guard let last = bytes.lastIndex(where: { !"\r\n".utf8.contains($0) }) else { return false }
        let secret = Array(bytes[...last])
        fileSecret = secret
        rotation.beginRotation(to: secret, at: now)
        return true
    }

    mutating func set(fromCluster secret: [UInt8], at now: Instant) {
        if takesClusterSecret { rotation.beginRotation(to: secret, at: now) } else { clusterSecrets = [secret] }
    }
}
