import Config
import System
import Wire
import YAMLParser

/// Finds the port of this host's API server: 6443, unless the host's configuration says otherwise.
enum APIServerPort {
    /// Where the configuration may be. lbd's user can read some of these files only if the admin allows it.
    struct Places {
        /// k3s's settings, and the folder of further ones.
        var k3s = "/etc/rancher/k3s/config.yaml"
        var k3sFragments = "/etc/rancher/k3s/config.yaml.d"
        /// The API server's manifest, as kubeadm writes it.
        var manifest = "/etc/kubernetes/manifests/kube-apiserver.yaml"
    }

    private static let usual: UInt16 = 6443
    private static let limit = 1 << 20

    /// The port, by the files at `places`, or else by `server`, the URL in lbd's kubeconfig, if its host `isHere`.
    static func find(at places: Places = Places(), server: String?, isHere: (IPAddress) -> Bool) -> UInt16 {
        let fragments = ((try? Folder.names(in: places.k3sFragments)) ?? []).filter { $0.hasSuffix(".yaml") }.sorted()
        // A later file wins, as in k3s.
        for path in fragments.reversed().map({ "\(places.k3sFragments)/\($0)" }) + [places.k3s] {
            guard let bytes = try? TextFile.read(path, limit: limit) else { continue }
            var diagnostics = Diagnostics(file: path)
            let port = YAML.compose(bytes, &diagnostics)?["https-listen-port"]?.string.flatMap { UInt16($0) }
            if let port { return port }
        }
        if let bytes = try? TextFile.read(places.manifest, limit: limit), let port = port(inManifest: bytes) {
            return port
        }
        guard let server, let address = SocketAddress(String(server.dropFirst("https://".count))),
            address.address.isLoopback || isHere(address.address)
        else { return usual }
        return address.port
    }

    private static func port(inManifest bytes: [UInt8]) -> UInt16? {
        let option = "--secure-port="
        let words = String(decoding: bytes, as: UTF8.self).split { $0.isWhitespace || $0 == "\"" || $0 == "'" }
        return words.first { $0.hasPrefix(option) }.flatMap { UInt16($0.dropFirst(option.count)) }
    }
}
