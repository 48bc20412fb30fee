internal import Wire

/// The question to other nodes whether they have heard a node that this one does not hear.
struct Inquiry: Hashable {
    let number: UInt32
    /// The number of the first question about the same silence. On a slow link, the answer to it may come late.
    let firstNumber: UInt32
    /// How many nodes have answered that they have not heard it either.
    var silentCount = 0
    /// Whether any node was asked besides the silent one.
    let hasWitnesses: Bool
    /// When the answers must have come.
    let deadline: Instant
    /// When the silent node itself is asked again, latest first.
    var directAt: [Instant]

    /// Whether `number` is that of a question about this silence.
    func includes(_ number: UInt32) -> Bool { number &- firstNumber <= self.number &- firstNumber }

    /// When there is something to do.
    var nextDeadline: Instant { directAt.last ?? deadline }
}
