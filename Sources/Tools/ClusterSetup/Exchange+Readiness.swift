import KubeWatch

extension Exchange {
    /// Why the API server may be starting; nil if it is ready, or if waiting does not help.
    package func reasonToWait() -> String? {
        do throws(ConnectionError) {
            let reply: Reply = try send(.get, "/readyz")
            // Once it has read its roles, everybody may ask.
            return reply.status == 403 || reply.status >= 500 ? "it is not ready (HTTP status \(reply.status))" : nil
        } catch {
            // libcurl's words for a wrong CA or host name.
            guard case .unanswered(let reason) = error, !["certificate", "resolve"].contains(where: reason.contains)
            else { return nil }
            return reason
        }
    }
}
