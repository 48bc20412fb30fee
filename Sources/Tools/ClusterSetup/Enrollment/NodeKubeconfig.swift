import Config
import FoundationEssentials
import KubeWatch
import System

/// The kubeconfig for the nodes: the API server and the token of lbd's account.
package struct NodeKubeconfig {
    /// Where the nodes reach the API server.
    var server: String
    /// The CA certificates for the server, in PEM; nil for the system's.
    var certificateAuthority: [UInt8]?
    /// The name that the server's certificate must have; nil for the host of `server`.
    var tlsServerName: String?
    /// insecure-skip-tls-verify.
    var skipsVerification: Bool
    /// The account's token.
    var token: String
    /// Where MetalLB is; nil for the usual place.
    package var metalLB: Credentials.MetalLBPlace?
    /// The first lines, which say where the file comes from.
    package var comment = """
        # lbd's access to the API server, made by `lbd enroll`. Install it on each node as /etc/lbd/kubeconfig,
        # owned by root:lbd, with mode 0640: anyone who can read it has lbd's permissions.
        """

    /// Copies the TLS settings for the server from the credentials of an admin or of a kubelet.
    ///
    /// - Throws: `Errno` if the file of the certificate authority cannot be read.
    package init(_ known: Credentials, server: String, token: String) throws(Errno) {
        self.server = server
        self.token = token
        tlsServerName = known.tlsServerName
        skipsVerification = known.skipsVerification
        switch known.certificateAuthority {
        case nil: certificateAuthority = nil
        case .text(let pem)?: certificateAuthority = Array(pem.utf8)
        case .file(let path)?: certificateAuthority = try File.read(path, limit: 1 << 20)
        }
    }

    /// The text, in YAML.
    package var text: String {
        var cluster = ["    server: \(server.quotedForYAML)"]
        if let certificateAuthority {
            cluster.append("    certificate-authority-data: \(Data(certificateAuthority).base64EncodedString())")
        }
        if let tlsServerName { cluster.append("    tls-server-name: \(tlsServerName.quotedForYAML)") }
        if skipsVerification { cluster.append("    insecure-skip-tls-verify: true") }
        let place = metalLB.map { place in
            "\n    extensions:\n    - name: \(Kubeconfig.metalLBExtension)\n      extension: {namespace: "
                + "\(place.namespace.quotedForYAML), secret: \(place.secret.quotedForYAML)}"
        }
        return """
            \(comment)
            apiVersion: v1
            kind: Config
            clusters:
            - name: kubernetes
              cluster:
            \(cluster.joined(separator: "\n"))
            users:
            - name: lbd
              user:
                token: \(token.quotedForYAML)
            contexts:
            - name: lbd
              context:
                cluster: kubernetes
                user: lbd\(place ?? "")
            current-context: lbd
            """
    }

    /// The credentials in the kubeconfig, to send a request with them.
    var credentials: Credentials {
        Credentials(
            server: server,
            certificateAuthority: certificateAuthority.map { .text(String(decoding: $0, as: UTF8.self)) },
            tlsServerName: tlsServerName, skipsVerification: skipsVerification, identity: .token(token),
            metalLB: metalLB)
    }
}
