import ClusterSetup

/// Whether lbd has the permissions that it needs.
enum PermissionCheck {
    /// What the API server said about a permission.
    struct Verdict: Hashable {
        /// The permission.
        var permission: Permission
        /// Whether it is granted; nil if the server did not say.
        var isAllowed: Bool?
    }

    /// `reason` says why not all permissions were asked for; nil if they were.
    static func findings(_ verdicts: [Verdict], reason: String?) -> [Finding] {
        var findings: [Finding] = verdicts.filter { $0.isAllowed == false }.map { verdict in
            .error(
                .permissions, "lbd may not \(verdict.permission)",
                advice:
                    "Run sudo lbd enroll on a control plane node with the same lbd.yaml. With the default namespace "
                    + "and ConfigMap, kubectl apply -f /usr/share/lbd/lbd.yaml does the same.")
        }
        let allowed = verdicts.count { $0.isAllowed == true }
        if allowed > 0 {
            let all = findings.isEmpty && reason == nil ? "all " : ""
            findings.insert(
                .fine(.permissions, "lbd has \(all)\(allowed) of the permissions that it needs"), at: 0)
        }
        if let reason {
            findings.append(
                .unknown(
                    .permissions, "not all permissions were checked: \(reason)",
                    advice: "See the API server section. A cluster admin can list them:",
                    command: "kubectl auth can-i --list --as system:serviceaccount:lbd-system:lbd"))
        }
        return findings
    }
}
