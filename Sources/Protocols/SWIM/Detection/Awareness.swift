/// How well this node itself keeps up (Lifeguard's local health awareness); zero is best. A node that does poorly waits
/// longer before it suspects another.
struct Awareness {
    /// From 0 to `maximum` - 1.
    private(set) var score = 0

    /// Lowers the score after a successful probe (-1), or raises it after a sign that this node is slow or cut off.
    mutating func apply(_ delta: Int, maximum: Int) {
        score = min(max(0, score + delta), max(0, maximum - 1))
    }

    /// `duration`, extended by how poorly this node does.
    func scaled(_ duration: Duration) -> Duration {
        duration * (score + 1)
    }
}
