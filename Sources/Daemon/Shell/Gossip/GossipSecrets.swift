import Wire

/// The secrets that this node sends with and accepts: from the cluster, from a file, or from before the boot.
struct GossipSecrets {
    /// The secret of `secretFile`; nil if none is set or it cannot be read.
    private(set) var fileSecret: [UInt8]?
    var rotation: SecretRotation
    /// The file's secret in other encodings: nodes with such a file send with these.
    private var otherForms: [[UInt8]] = []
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
    var accepted: [[UInt8]] { rotation.others + otherForms }

    /// The secrets of the nodes that lack this node's file.
    var ofOtherNodes: [[UInt8]] { clusterSecrets.filter { $0 != current } }

    /// The secrets to keep over a boot. One from a file is not among them: the file is there after a boot as well.
    var kept: [[UInt8]] { takesClusterSecret ? rotation.kept : clusterSecrets }

    mutating func set(fromFile file: SecretFile, at now: Instant) {
        (fileSecret, otherForms) = (file.secret, file.otherForms)
        rotation.beginRotation(to: file.secret, at: now)
    }

    mutating func set(fromCluster secret: [UInt8], at now: Instant) {
        if takesClusterSecret { rotation.beginRotation(to: secret, at: now) } else { clusterSecrets = [secret] }
    }
}
