import Reporting

/// Whether routers use the routes that this node announces by BGP.
enum BGPCheck {
    /// BGP does not say whether a router uses a route. Sessions that are not up are left out: the daemon reports why.
    static func findings(_ peers: [NodeStatus.Peer]) -> [Finding] {
        peers.filter { $0.state == "Established" }.map { peer in
            let subject = "the session with \(peer.address) (AS \(peer.asn)) is up"
            guard peer.announced > 0 else { return .fine(.bgp, "\(subject); there is no route to announce") }
            let routes = Words.count(peer.announced, "route")
            return .unknown(
                .bgp, "\(subject), with \(routes) announced; lbd cannot see whether the router accepts them",
                advice: "Look for the Services' addresses in the router's routing table. FRR rejects eBGP routes "
                    + "unless it has a policy (RFC 8212): see man lbd-pools.yaml.")
        }
    }
}
