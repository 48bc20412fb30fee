internal import Wire

/// How this node leaves the group.
struct Departure {
    /// When the farewell ends at the latest.
    let deadline: Instant
    /// Whether its end was reported.
    var isOver = false
}
