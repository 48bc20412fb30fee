/// What helps if the API server cannot be reached.
public enum Remedy {
    /// By words of the reason, mostly libcurl's and OpenSSL's; the first that fits counts.
    private static let known: [(words: String, remedy: String)] = [
        ("not yet valid", "this host's clock is behind: synchronize it by NTP, and check with timedatectl"),
        (
            "certificate has expired",
            "the server's certificate has expired and must be renewed there, or this host's clock is ahead"
        ),
        (
            "no alternative certificate subject name",
            "set `server` in the kubeconfig to an address that the server's certificate lists"
        ),
        (
            "SSL certificate problem",
            "the cluster's certificate authority differs from the one in the kubeconfig: run lbd enroll again"
        ),
        (
            "resolve host",
            "that name is not in DNS or /etc/hosts: set `server` in the kubeconfig to the server's IP address"
        ),
        (Change.unauthorized, "run `lbd enroll`, which creates lbd's token if it was deleted"),
        // The port of the proxy by which a k3s agent reaches its servers.
        ("127.0.0.1 port 6444", agent), ("127.0.0.1:6444", agent), ("::1 port 6444", agent), ("[::1]:6444", agent),
        ("connect to 127.", ownHost), ("connect to localhost", ownHost), ("connect to ::1", ownHost),
    ]
    private static let ownHost =
        "no API server, nor a proxy to one, is listening on this host: check that Kubernetes runs here and on the "
        + "control plane, and that `server` in the kubeconfig is correct"
    private static let agent =
        "k3s waits for its server, or is stopped on this agent: check the server node, then `systemctl status "
        + "--state=loaded 'k3s*'` here"

    /// What to do about a server that refuses lbd right after an outage.
    public static let patience = "it is probably still starting: wait a minute"

    /// What to do about the failure that `reason` describes; nil if the reason says it all.
    public static func against(_ reason: String) -> String? {
        known.first { reason.contains($0.words) }?.remedy
    }
}
