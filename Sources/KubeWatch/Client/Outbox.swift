import Wire

/// What the parts of a Client share while one event is handled: the directives so far, the request numbers and the
/// count of what was dropped.
struct Outbox: Sendable {
    private(set) var directives: [Client.Directive] = []
    var droppedCount: UInt64 = 0
    /// How many times the server's resourceVersions have gone back.
    var history: UInt32 = 0
    /// The last answer to say that the credentials are not accepted, and when it came.
    private var credentialRefusal: (reason: String, at: Instant)?
    private var lastRequest: UInt64 = 0

    /// Sends a request and returns its ID.
    mutating func send(_ method: Request.Method, _ path: String, body: Request.Body? = nil) -> RequestID {
        lastRequest += 1
        let id = RequestID(lastRequest)
        directives.append(.send(Request(id: id, method: method, path: path, body: body)))
        return id
    }

    mutating func append(_ directive: Client.Directive) {
        directives.append(directive)
    }

    /// Reports a change.
    mutating func reportChange(_ change: Change) {
        directives.append(.tell(change))
    }

    /// Records that the server does not accept the credentials. Returns the words for it.
    mutating func refuseCredentials(_ problem: String, at now: Instant) -> String {
        let reason = "\(Change.unauthorized) (\(problem))"
        credentialRefusal = (reason, now)
        return reason
    }

    /// Why a request ended without an answer. A server closes the connection of a client that it does not know, so that
    /// other requests on it are lost.
    func cause(ofLoss failure: String, at now: Instant) -> String {
        guard let credentialRefusal, now < credentialRefusal.at.advanced(by: Limit.refusal) else { return failure }
        return credentialRefusal.reason
    }

    /// Returns the directives and forgets them.
    mutating func drain() -> [Client.Directive] {
        defer { directives = [] }
        return directives
    }
}
