import System

/// The kubelet's access to the API server, which each node of a cluster has.
package enum KubeletKubeconfig {
    /// Where it may be. Where a distribution runs a balancer of its own over all API servers, the file that leads
    /// there comes first.
    package static var places: [String] {
        let rancher = ["k3s", "rke2"].flatMap { DataDirectory.ofRancher($0) }.map { "\($0)/agent/kubelet.kubeconfig" }
        let k0s = ["/run/k0s/nllb/kubeconfig.yaml"] + DataDirectory.ofK0s().map { "\($0)/kubelet.conf" }
        return rancher + k0s + [
            "/var/snap/microk8s/current/credentials/kubelet.config", "/etc/kubernetes/kubelet.conf",
        ]
    }

    /// What `fetch` makes of the first file at `places` that leads to an API server that accepts it: another Kubernetes
    /// may have left its file behind.
    ///
    /// - Throws: `JoiningError`: `noKubelet` if there is no file.
    package static func first<Value>(
        of places: [String], exists: (String) -> Bool = File.exists,
        fetch: (String) throws(JoiningError) -> Value
    ) throws(JoiningError) -> Value {
        var problem = JoiningError.noKubelet
        for place in places where exists(place) {
            do throws(JoiningError) { return try fetch(place) } catch {
                // That one is of a cluster that accepts this node.
                if problem != .notEnrolled { problem = error }
            }
        }
        throw problem
    }
}
