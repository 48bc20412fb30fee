import Model
import Wire

/// Something that happened, for people to read later.
package struct HistoryEntry: Codable, Hashable {
    /// What kind of thing it is.
    package enum Kind: String, Codable, Hashable {
        /// Addresses got another owner.
        case move = "move"
        /// Something is wrong: a line of the journal with the priority error, or warning.
        case error = "error", warning = "warning"
        /// Something has begun, or is right again.
        case notice = "notice"
    }

    /// When, in whole seconds since 1970 began (UTC); the last time, if it happened several times in a row.
    package var time: Int
    /// What kind of thing it is.
    package var kind: Kind
    /// What happened, and why.
    package var text: String
    /// How many times in a row it happened; nil for once.
    package var times: Int?
    /// The old owner of the addresses; nil if there was none, or it is no move.
    package var from: String?
    /// The new owner; nil if there is none, or it is no move.
    package var to: String?
    /// The reason of a move, as `Move.Reason` names it; nil if it is no move.
    var reason: String?

    /// A move of addresses.
    init(_ move: Move, time: Int) {
        self.time = time
        kind = .move
        text = shortened(move.description)
        (from, to, reason) = (move.from, move.to, move.reason.rawValue)
    }

    /// Something else.
    init(_ kind: Kind, _ text: String, time: Int) {
        (self.time, self.kind, self.text) = (time, kind, shortened(text))
    }

    /// The text for an interface that has lost its link. `lbd doctor` counts these entries.
    package static func linkLoss(of interface: String) -> String { "\(interface) has lost its link" }

    /// Whether `other` says the same of a later time.
    func isRepeated(by other: HistoryEntry) -> Bool {
        (kind, text, from, to, reason) == (other.kind, other.text, other.from, other.to, other.reason)
    }
}
