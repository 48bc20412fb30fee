import FoundationEssentials

/// An answer as it comes in, kept whole.
struct Answer: Hashable, Sendable {
    /// The HTTP status; nil before the head has come.
    var status: Int?
    /// Retry-After, in whole seconds.
    var retryAfter: Duration?
    /// The body so far.
    private(set) var body: [UInt8] = []
    /// The body exceeded `limitBytes` and was dropped.
    private(set) var isOversized = false
    /// The longest body that is accepted.
    private let limitBytes: Int

    /// The longest Retry-After that is followed.
    private static let longestRetry = Duration.seconds(60)

    init(limitBytes: Int) {
        self.limitBytes = limitBytes
    }

    /// Adds the head.
    mutating func receive(status: Int, retryAfter: String?) {
        self.status = status
        if let seconds = retryAfter.flatMap({ Int64($0) }), seconds >= 0 {
            self.retryAfter = Self.bounded(seconds)
        }
    }

    /// Adds a part of the body.
    mutating func receive(_ bytes: [UInt8]) {
        guard !isOversized else { return }
        guard body.count + bytes.count <= limitBytes else {
            isOversized = true
            body = []
            return
        }
        body += bytes
    }

    /// Prepares for the next page of a list. A new buffer of that size would have to be mapped and grown again.
    mutating func resetKeepingCapacity() {
        (status, retryAfter, isOversized) = (nil, nil, false)
        body.removeAll(keepingCapacity: true)
    }

    /// Whether the server has refused the request. That counts even if the body is cut short: Kubernetes 1.34 closes
    /// the connection of a client that it does not know right after the status.
    var isRefusal: Bool { (status ?? 0) >= 400 }

    /// How long the server asks to wait: Retry-After, else the Status's own member.
    var wait: Duration? {
        retryAfter ?? StatusAnswer(body)?.retryAfterSeconds.map { Self.bounded(Int64($0)) }
    }

    /// What went wrong, for people: the server's message, or the HTTP status.
    var problem: String {
        let message = StatusAnswer(body)?.message ?? ""
        let status = self.status ?? 0
        return message.isEmpty ? "the API server returned HTTP status \(status)" : String(message.prefix(512))
    }

    /// The outcome of the write that this answers.
    var outcome: Outcome {
        switch status ?? 0 {
        case 200..<300: .done(writtenObject)
        case 404: .notFound
        case 409: .conflict
        case 401, 403: .forbidden(message: problem)
        case 429, 500...: .busy(after: wait)
        default: .rejected(status: status ?? 0, message: problem)
        }
    }

    private static func bounded(_ seconds: Int64) -> Duration {
        min(max(.zero, .seconds(seconds)), longestRetry)
    }

    struct Written: Decodable {
        let kind: String?
        let metadata: Metadata
    }

    /// The metadata of the object in the body; nil for a Status, which answers a deletion, and for anything unreadable.
    private var writtenObject: ObjectMeta? {
        guard let object = try? JSONDecoder().decode(Written.self, from: Data(body)), object.kind != "Status" else {
            return nil
        }
        return object.metadata.identity
    }
}
