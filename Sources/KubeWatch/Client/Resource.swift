/// A collection of the API that can be listed and watched.
struct Resource: Hashable, Sendable {
    /// The collection's path.
    var path: String
    /// A query that narrows it down; empty for all of it.
    var selector = ""
    /// The JSON form of its objects.
    var schema: Schema

    /// Path and query of a page of a list. Without a resourceVersion the server answers with what a quorum of etcd
    /// knows.
    func list(limit: Int, continuation: String?) -> String {
        var query = selector.isEmpty ? "limit=\(limit)" : "\(selector)&limit=\(limit)"
        if let continuation {
            query += "&continue=\(continuation.percentEncoded)"
        }
        return "\(path)?\(query)"
    }

    /// Path and query of a list that selects no object. With resourceVersion 0 the server answers from its cache.
    var emptyList: String { list(limit: 1, continuation: nil) + "&resourceVersion=0&labelSelector=lbd.io%2Fnone" }

    /// Path and query of a watch for everything after `resourceVersion`.
    func watch(from resourceVersion: String, timeoutSeconds: Int) -> String {
        let query =
            "watch=1&allowWatchBookmarks=true&resourceVersion=\(resourceVersion.percentEncoded)"
            + "&timeoutSeconds=\(timeoutSeconds)"
        return selector.isEmpty ? "\(path)?\(query)" : "\(path)?\(selector)&\(query)"
    }
}

/// Finds out in which form the server has EndpointSlices.
enum Discovery {
    /// Lists the versions of the API group.
    static let path = "/apis/discovery.k8s.io"

    /// v1, else v1beta1, else Endpoints if the server has neither. Nil if the answer does not tell.
    static func resource(_ answer: Answer) -> Resource? {
        switch answer.status {
        case 404: return endpoints
        case 200:
            guard let versions = APIGroup(answer.body)?.versions else { return nil }
            let known = ["v1", "v1beta1"].first(where: versions.contains)
            return known.map { Resource(path: "\(path)/\($0)/endpointslices", schema: .endpointSlice) } ?? endpoints
        default: return nil
        }
    }

    private static let endpoints = Resource(path: "/api/v1/endpoints", schema: .endpoints)
}
