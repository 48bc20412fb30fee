import Reporting

/// An incident that is not over, with what the next account must remember of it.
struct OpenIncident: Codable, Hashable, Sendable {
    var incident: Incident
    /// The names of the apps that have been down with it.
    var affected: [String] = []
    /// The Services that are down with its node, as `NAMESPACE/NAME`.
    var services: [String] = []
    /// The node to which an app has moved, by the app's name.
    var moved: [String: String] = [:]
    /// When it was last seen, if that was by an earlier daemon.
    var lastSeen: Int?

    /// Records that the cause is gone.
    mutating func endCause(at now: Int) {
        guard incident.causeEnd == nil else { return }
        let unseen: Int? = lastSeen.flatMap { now - $0 > 60 ? $0 : nil }
        (incident.causeEnd, incident.endedUnseen) = (max(incident.start, unseen ?? now), unseen.map { _ in true })
        // The verb comes after the names, which may have any words.
        var words: [Substring] = incident.title.split(separator: " ")
        if let verb = words.lastIndex(where: { $0 == "is" || $0 == "are" }) {
            words[verb] = words[verb] == "is" ? "was" : "were"
        }
        incident.title = words.joined(separator: " ")
    }

    private enum CodingKeys: String, CodingKey {
        case incident = "incident", affected = "affected", services = "services", moved = "moved", lastSeen = "lastSeen"
    }
}
