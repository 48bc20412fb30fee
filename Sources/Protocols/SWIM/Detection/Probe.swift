internal import Wire

/// A probe that is under way. It begins with a ping. If that is not answered in time, other members ping too, and this
/// node tries TCP.
struct Probe {
    /// The sequence number of the ping and of the indirect pings.
    let sequence: UInt32
    let name: String
    let address: SocketAddress
    /// The member's incarnation when the probe began. Anything newer that the member has said since refutes the
    /// suspicion.
    let incarnation: UInt32
    let sentAt: Instant
    /// When other members are asked to ping.
    private let timeout: Instant
    /// When the member becomes a suspect.
    private var end: Instant

    /// Whether others have been asked.
    private(set) var isIndirect = false
    private(set) var streamID: Int?
    private var expectedNacks = 0
    private var nacks = 0

    /// A probe of `member` that begins now and takes `duration` at most. The direct ping has the first `timeout` of it.
    init(of member: Member, sequence: UInt32, timeout: Duration, duration: Duration, at now: Instant) {
        self.sequence = sequence
        name = member.name
        address = member.address
        incarnation = member.incarnation
        sentAt = now
        self.timeout = now.advanced(by: min(timeout, duration))
        end = now.advanced(by: duration)
    }

    /// When the next step is due.
    var deadline: Instant { isIndirect ? end : timeout }

    /// Other members were asked to ping now. `expectedNacks` of them will tell if they get no answer either. They get
    /// their full time, even if this node asked late.
    mutating func widen(expectedNacks: Int, streamID: Int?, at now: Instant) {
        isIndirect = true
        end = max(end, now.advanced(by: timeout.duration(to: end)))
        self.expectedNacks = expectedNacks
        self.streamID = streamID
    }

    /// One of the members that were asked got no answer.
    mutating func nack() {
        nacks = min(nacks + 1, expectedNacks)
    }

    /// How much a failure of this probe raises the awareness score: by one for each expected nack that did not come, or
    /// by one if none was expected.
    var awarenessDelta: Int { expectedNacks > 0 ? expectedNacks - nacks : 1 }
}
