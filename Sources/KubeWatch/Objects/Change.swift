/// What the watch tells the rest of the daemon about the cluster.
public enum Change: Hashable, Sendable {
    /// The object is new, has changed, or was listed again.
    case upserted(Object)
    /// The object is gone. Also sent for an object that is missing from a new list.
    case deleted(Kind, ObjectKey)
    /// All objects of the kind are known. Sent after each list, and when a watch goes on after an interruption.
    case synced(Kind)
    /// The kind's watch broke or its list failed. What is known may be old until the next `synced`. `reason` is for
    /// people.
    case interrupted(Kind, reason: String)
    /// 403: the server does not allow the kind to be listed or watched. What is known may be old until the next
    /// `synced`. `message` is the server's.
    case forbidden(Kind, message: String)

    /// How the `reason` of an interruption begins after a 401.
    static let unauthorized = "it does not accept the credentials in the kubeconfig"

    /// Whether the server is there, but refuses this client: 401 or 403.
    public var isRefusal: Bool {
        switch self {
        case .forbidden: true
        case .interrupted(_, let reason): reason.hasPrefix(Self.unauthorized)
        case .upserted, .deleted, .synced: false
        }
    }

    /// The kind of the objects that it is about.
    public var kind: Kind {
        switch self {
        case .upserted(let object): object.kind
        case .deleted(let kind, _), .synced(let kind), .interrupted(let kind, _), .forbidden(let kind, _): kind
        }
    }
}
