import KubeWatch
import Wire

@testable import Bypass
@testable import Model

// The Balancer has a type of the same name.
typealias Surroundings = Bypass.Surroundings

func ip(_ text: String) -> IPAddress { IPAddress(text) ?? .v4(IPv4Address(rawValue: 0)) }

func socket(_ text: String) -> SocketAddress { SocketAddress(text) ?? SocketAddress(ip(""), port: 0) }

func key(_ name: String) -> ObjectKey { ObjectKey(namespace: "default", name: name) }

extension Surroundings {
    /// pi1 among three nodes on one link.
    static var home: Surroundings {
        let nodes = ["pi1": [ip("192.168.1.11")], "pi2": [ip("192.168.1.12")], "pi3": [ip("192.168.1.13")]]
        return Surroundings(nodeName: "pi1", nodes: nodes, uplinks: [2])
    }
}
