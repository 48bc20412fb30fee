internal import Glibc
import KubeWatch

/// The files and folders that lbd.service, as shipped, hides from the daemon. The user sees them, and so does `lbd
/// check`.
package enum Sandbox {
    /// The folders that the unit hides, and the setting that does it (systemd.exec(5)).
    private static let hidden = [
        "/home": "ProtectHome", "/root": "ProtectHome", "/run/user": "ProtectHome", "/tmp": "PrivateTmp",
        "/var/tmp": "PrivateTmp",
    ]

    /// Whether systemd started this process, as a unit (systemd.exec(5)).
    package static var isActive: Bool { getenv("INVOCATION_ID") != nil }

    /// Why the daemon does not see the file at `path`; nil if it does.
    package static func objection(toReading path: String) -> String? {
        guard let (folder, setting) = hidden.first(where: { isInside(path, $0.key) }) else { return nil }
        return "lbd.service cannot access \(folder) (\(setting)): put the file into /etc/lbd"
    }

    /// Why the unit or the file's permissions keep the daemon from reading `path`, after the `key` that names it.
    static func objection(toReading path: String, namedBy key: String, resolving resolve: (String) -> String) -> String?
    {
        (objection(toReading: resolve(path)) ?? DaemonUser.objection(toReading: path)).map { "\(key): \($0)" }
    }

    /// Why the daemon cannot write to the folder `path`; nil if it can. The unit lets it write to `own`.
    static func objection(toWriting path: String, own: String) -> String? {
        guard !isInside(path, own) else { return nil }
        return objection(toReading: path).map { _ in "lbd.service cannot access \(path): leave it at \(own)" }
            ?? "lbd.service can write only to \(own): see ReadWritePaths in systemd.exec(5)"
    }

    private static func isInside(_ path: String, _ folder: String) -> Bool {
        path == folder || path.hasPrefix("\(folder)/")
    }
}

extension Configuration {
    /// Why the daemon cannot use files and folders that the settings name, each with its key. `resolve` follows
    /// symbolic links.
    package func objections(resolving resolve: (String) -> String) -> [String] {
        let files = [
            ("kubernetes.kubeconfig", kubernetes.kubeconfig), ("pools", pools),
            ("gossip.secretFile", gossip.secretFile),
        ]
        let folders = [("state", state, "/var/lib/lbd"), ("runtime", runtime, "/run/lbd")]
        let ofFiles: [String?] = files.map { key, path in
            path.flatMap { Sandbox.objection(toReading: $0, namedBy: key, resolving: resolve) }
        }
        let ofFolders: [String?] = folders.map { key, path, own in
            Sandbox.objection(toWriting: resolve(path), own: own).map { "\(key): \($0)" }
        }
        return (ofFiles + [notifications?.objection(resolving: resolve)] + ofFolders).compactMap { $0 }
    }
}

extension Configuration.Notifications {
    /// Why the daemon cannot read the file with the URL; nil if it can. `resolve` follows symbolic links.
    package func objection(resolving resolve: (String) -> String) -> String? {
        Sandbox.objection(toReading: urlFile, namedBy: "notifications.urlFile", resolving: resolve)
    }
}

extension Credentials {
    /// The files that the kubeconfig names, each with its key there.
    package var files: [(key: String, path: String)] {
        var files: [(key: String, path: String)] = []
        if case .file(let path) = certificateAuthority { files.append(("certificate-authority", path)) }
        switch identity {
        case .certificate(let certificate, let key):
            if case .file(let path) = certificate { files.append(("client-certificate", path)) }
            if case .file(let path) = key { files.append(("client-key", path)) }
        case .tokenFile(let path): files.append(("tokenFile", path))
        case .anonymous, .token: break
        }
        return files
    }

    /// Why the daemon cannot read these files, each with its key.
    package func objections(resolving resolve: (String) -> String) -> [String] {
        files.compactMap { key, path in Sandbox.objection(toReading: path, namedBy: key, resolving: resolve) }
    }
}
