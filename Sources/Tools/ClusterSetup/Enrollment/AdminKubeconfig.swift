internal import Glibc

/// Where an admin's kubeconfig is found.
package enum AdminKubeconfig {
    /// The places to look at, in order: the files of $KUBECONFIG, those of k3s, kubeadm, kubectl and k0s. Only k0s
    /// keeps it in its data directory. `environment` gives the value of a variable.
    package static func places(_ environment: (String) -> String?) -> [String] {
        let named = environment("KUBECONFIG").map { $0.split(separator: ":").map(String.init) } ?? []
        let home = environment("HOME").flatMap { $0.isEmpty ? nil : $0 }
        let kubectl = home.map { ["\($0)/.kube/config"] } ?? []
        let k0s = DataDirectory.ofK0s().map { "\($0)/pki/admin.conf" }
        return named + ["/etc/rancher/k3s/k3s.yaml", "/etc/kubernetes/admin.conf"] + kubectl + k0s
    }

    /// The first of `places` that can be read.
    ///
    /// - Throws: `EnrollmentError.noKubeconfig` if there is none.
    package static func first(of places: [String]) throws(EnrollmentError) -> String {
        var problems: [String] = []
        for place in places {
            if access(place, R_OK) == 0 { return place }
            problems.append("\(place): \(String(cString: strerror(errno)))")
        }
        throw .noKubeconfig(problems)
    }
}
