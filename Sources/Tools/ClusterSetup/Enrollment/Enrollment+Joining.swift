import KubeWatch

/// Lets the nodes fetch their kubeconfig themselves.
extension Enrollment {
    /// Gives the kubelets of all nodes the right to read the Secret with the token of lbd's account, and nothing else;
    /// or takes that right away, if they are not to join.
    package func permitJoining(_ isPermitted: Bool) throws(EnrollmentError) {
        for document in try Self.joiningRole() { try isPermitted ? apply(document) : delete(document) }
    }

    static func joiningRole() throws(EnrollmentError) -> [Manifest.Document] {
        let secret = AccountSecret.key
        let nodes = #"{apiGroup: rbac.authorization.k8s.io, kind: Group, name: "system:nodes"}"#
        return try role("lbd-join", in: secret.namespace, reading: [secret.name], for: nodes)
    }

    /// Records in the Secret where MetalLB is, for the nodes that fetch their kubeconfig. An earlier `lbd enroll`,
    /// which does not know the note, leaves it in place.
    package func annotateSecret(withMetalLB place: Credentials.MetalLBPlace?) throws(EnrollmentError) {
        let name: String = "Secret \(AccountSecret.key)"
        guard let secret = try read(name, at: AccountSecret.path), AccountSecret(secret)?.metalLB != place else {
            return
        }
        let text = place?.annotation
        let change: JSONValue = ["metadata": ["annotations": [AccountSecret.metalLBAnnotation: JSONValue(text)]]]
        let body = Request.Body(contentType: "application/merge-patch+json", bytes: change.bytes)
        _ = try send(.patch, AccountSecret.path, body: body, to: "write the \(name)")
        record(.updated, of: name)
    }
}

extension Credentials.MetalLBPlace {
    /// The value of `AccountSecret.metalLBAnnotation`.
    var annotation: String { "\(namespace)/\(secret)" }
}
