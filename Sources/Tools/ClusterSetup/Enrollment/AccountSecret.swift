import FoundationEssentials
import KubeWatch

/// The Secret with the token of lbd's account: what a node needs beside the kubelet's credentials.
package struct AccountSecret: Hashable {
    /// Its place in the cluster.
    static let key = ObjectKey(namespace: "lbd-system", name: "lbd-token")
    /// Its path in the API.
    package static let path = "/api/v1/namespaces/\(key.namespace)/secrets/\(key.name)"
    /// The annotation that says where MetalLB is: `NAMESPACE/SECRET`, with the Secret of the gossip.
    static let metalLBAnnotation = "lbd.io/metallb"

    /// The account's token.
    package var token: String
    /// Where MetalLB is; nil for the usual place.
    package var metalLB: Credentials.MetalLBPlace?

    /// Reads the JSON of the Secret; nil until the cluster has put the token into it.
    package init?(_ json: [UInt8]) {
        let root = JSONValue(parsing: json)
        guard let text = root?["data"]?["token"]?.string, let token = Data(base64Encoded: text), !token.isEmpty
        else { return nil }
        self.token = String(decoding: token, as: UTF8.self)
        let place = root?["metadata"]?["annotations"]?[Self.metalLBAnnotation]?.string
        metalLB = place.flatMap(Self.place)
    }

    private static func place(_ text: String) -> Credentials.MetalLBPlace? {
        let parts = text.split(separator: "/", omittingEmptySubsequences: false).map(String.init)
        guard parts.count == 2, !parts.contains("") else { return nil }
        return Credentials.MetalLBPlace(namespace: parts[0], secret: parts[1])
    }
}
