import KubeWatch

/// One verb on one kind of object, as a rule of Kubernetes's RBAC grants it.
package struct Permission: Hashable, CustomStringConvertible {
    /// `list`, `watch`, `create` and the like.
    var verb: String
    /// The API group; empty for the core's.
    var group: String
    /// The resource, in the plural, without the subresource.
    var resource: String
    /// The subresource, such as `status`; nil for the whole resource.
    var subresource: String?
    /// The namespace; nil for all.
    var namespace: String?
    /// The name of the only object; nil for all.
    var name: String?

    package var description: String {
        let what = subresource.map { "\(resource)/\($0)" } ?? resource
        let one = name.map { " \"\($0)\"" } ?? ""
        let place = namespace.map { " in the namespace \($0)" } ?? ""
        return "\(verb) \(what)\(one)\(place)"
    }

    /// A SelfSubjectAccessReview of authorization.k8s.io/v1, which asks whether its sender has the permission.
    package var review: APICall {
        var attributes: [String: JSONValue] = [
            "verb": .string(verb), "group": .string(group), "resource": .string(resource),
        ]
        attributes["subresource"] = subresource.map(JSONValue.string)
        attributes["namespace"] = namespace.map(JSONValue.string)
        attributes["name"] = name.map(JSONValue.string)
        let review: JSONValue = [
            "apiVersion": "authorization.k8s.io/v1", "kind": "SelfSubjectAccessReview",
            "spec": ["resourceAttributes": .object(attributes)],
        ]
        return APICall(.post, "/apis/authorization.k8s.io/v1/selfsubjectaccessreviews", review)
    }

    /// What the answer to a review says; nil for anything else.
    package static func isAllowed(_ answer: [UInt8]) -> Bool? {
        guard case .boolean(let isAllowed)? = JSONValue(parsing: answer)?["status"]?["allowed"] else { return nil }
        return isAllowed
    }
}
