import System
import Wire

/// Finds the files on this node by which keepalived or kube-vip announces an address.
enum ConflictingAnnouncers {
    /// Where such files are: files, and folders of manifests.
    struct Places {
        /// keepalived's settings.
        var keepalived = "/etc/keepalived/keepalived.conf"
        /// The manifests of static Pods, and those that k3s applies.
        var manifests = [
            "/etc/kubernetes/manifests", "/var/lib/rancher/k3s/server/manifests",
            "/var/lib/rancher/k3s/agent/pod-manifests",
        ]
    }

    private static let limit = 1 << 20

    /// The files at `places` that name one of these addresses.
    static func find(_ addresses: [IPAddress], at places: Places = Places()) -> [HostAddressCheck.ConflictingFile] {
        guard !addresses.isEmpty else { return [] }
        let manifests = places.manifests.flatMap { folder in
            ((try? Folder.names(in: folder)) ?? []).sorted().map { "\(folder)/\($0)" }
        }
        let files = [(places.keepalived, "keepalived")] + manifests.map { ($0, "kube-vip") }
        return files.flatMap { path, program -> [HostAddressCheck.ConflictingFile] in
            guard let bytes = try? File.read(path, limit: limit) else { return [] }
            let text = String(decoding: bytes, as: UTF8.self)
            guard program == "keepalived" || text.contains(program) else { return [] }
            let named = Set(text.split { !($0.isHexDigit || $0 == "." || $0 == ":") }.compactMap { IPAddress($0) })
            return addresses.filter(named.contains).map {
                HostAddressCheck.ConflictingFile(address: $0, program: program, path: path)
            }
        }
    }
}
