import Wire

/// The addresses that other nodes have taken since this one last got an event from the API server. Their new owners may
/// know of endpoints and labels that this node does not, so it does not take them back based on its own view.
struct UnconfirmedOwners {
    var addresses: Set<IPAddress> = []
    /// Those of them that this node would take, going by its view.
    private(set) var disputed: Set<IPAddress> = []

    /// Has `address` re-evaluated when the view is confirmed.
    mutating func reevaluateOnceConfirmed(_ address: IPAddress) { disputed.insert(address) }

    /// Clears all entries after a new event from the API server. Returns the addresses to re-evaluate.
    mutating func confirmAllAndDrainDisputed() -> Set<IPAddress> {
        defer { (addresses, disputed) = ([], []) }
        return disputed
    }
}
