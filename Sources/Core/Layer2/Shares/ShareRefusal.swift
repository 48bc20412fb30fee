import KubeWatch
import Wire

/// Why one node serves all clients of an address, although a Service asks for a share.
enum ShareRefusal: Error, Hashable, CustomStringConvertible {
    case unknownValue(String)
    case notRequested(by: ObjectKey)
    case notOnLink
    case onInterface
    case placement(on: String)
    case ipvs(on: String)
    case speaker(on: String)
    case noOffer(from: String)
    case tooFewShareNodes
    case claimed(by: MACAddress)

    var description: String { "\(Service.shareAnnotation) has no effect: \(reason)" }

    private var reason: String {
        switch self {
        case .unknownValue(let value): "its value is \"\(value.prefix(40))\", but must be \"\(Shares.annotationValue)\""
        case .notRequested(by: let key): "\"\(key)\" has the same address but lacks the annotation"
        case .notOnLink: "the address is not announced by ARP or NDP on the nodes' own network"
        case .onInterface: "a host has the address on one of its interfaces"
        case .placement(on: let node):
            "the kernel of \"\(node)\" would also answer ARP for it: remove `placement` from its lbd.yaml"
        case .ipvs(on: let node): "kube-proxy on \"\(node)\" is in IPVS mode without strictARP: run `lbd doctor` there"
        case .speaker(on: let node): "a MetalLB speaker is running on \"\(node)\""
        case .noOffer(from: let node): "lbd on \"\(node)\" has not offered to serve clients: run `lbd doctor` there"
        case .tooFewShareNodes:
            "it needs at least two wired nodes with a healthy kube-proxy and, with externalTrafficPolicy: "
                + "Local, a ready pod"
        case .claimed(by: let mac): "the host at \(mac) keeps announcing the address to clients"
        }
    }
}
