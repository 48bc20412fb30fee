public import BGP
public import Wire

/// One of `peers`: a BGP router.
public struct Peer: Hashable, Sendable {
    /// The name of the BGPPeer; nil for a router in a ConfigMap or file.
    public var resourceName: String?
    /// `my-asn`; never 0.
    public var localASN: UInt32
    /// `peer-asn`; never 0. nil for any AS but this node's own.
    public var peerASN: UInt32?
    /// `peer-address`.
    public var address: IPAddress
    /// `peer-port`.
    public var port: UInt16
    /// `hold-time` (RFC 4271 section 4.2): 0 for none, else at least 3.
    public var holdTimeSeconds: UInt16
    /// `keepalive-time`: how often the router gets a KEEPALIVE, never 0; nil for a third of the hold time.
    public var keepaliveTimeSeconds: UInt16?
    /// `connectTime` of a BGPPeer: the longest time between two attempts to connect; nil for lbd's own.
    public var connectTimeSeconds: UInt16?
    /// `router-id`; nil to derive it when connecting.
    public var routerID: IPv4Address?
    /// `node-selectors`: the nodes that peer, any of these; all nodes where empty.
    public var nodeSelectors: [LabelSelector]
    /// `password` for TCP MD5 (RFC 2385); empty for none.
    public var password: String
    /// `passwordSecret` of a BGPPeer: the Secret that has the password, in the same namespace.
    public var passwordSecret: String?
    /// `source-address`: this node's address to connect from; nil for the one that the kernel chooses.
    public var sourceAddress: IPAddress?
    /// `ttl-security-hops`: how many hops away the router may be at most (RFC 5082); nil for any distance.
    public var securityHops: Int?
    /// `passive`: whether to wait for the router to connect, and never to connect to it.
    public var isPassive: Bool
    /// `graceful-restart`: how long the router is to keep this node's routes while lbd restarts; nil for no graceful
    /// restart.
    public var restart: BGP.Settings.Restart?
    /// `bfd`: how to watch the path to the router (RFC 5880); nil for no BFD.
    public var bfd: BFD.Settings?

    /// A router with these settings.
    public init(
        localASN: UInt32, peerASN: UInt32?, address: IPAddress, port: UInt16 = Way.defaultPort,
        holdTimeSeconds: UInt16 = 90, keepaliveTimeSeconds: UInt16? = nil,
        routerID: IPv4Address? = nil, nodeSelectors: [LabelSelector] = [], password: String = "",
        sourceAddress: IPAddress? = nil, securityHops: Int? = nil, isPassive: Bool = false,
        restart: BGP.Settings.Restart? = BGP.Settings.Restart(), bfd: BFD.Settings? = nil
    ) {
        self.localASN = localASN
        self.peerASN = peerASN
        self.address = address
        self.port = port
        self.holdTimeSeconds = holdTimeSeconds
        self.keepaliveTimeSeconds = keepaliveTimeSeconds
        self.routerID = routerID
        self.nodeSelectors = nodeSelectors
        self.password = password
        self.sourceAddress = sourceAddress
        self.securityHops = securityHops
        self.isPassive = isPassive
        self.restart = restart
        self.bfd = bfd
    }
}
