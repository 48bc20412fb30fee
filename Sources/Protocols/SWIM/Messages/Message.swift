/// A message of the protocol (memberlist's net.go): what a datagram holds, alone or several together.
public enum Message: Hashable, Sendable {
    /// Asks whether a member is there.
    case ping(Ping)
    /// Asks a member to ping another one.
    case indirectPing(IndirectPing)
    /// The answer to a ping: the member is there.
    case ack(Ack)
    /// The member to be pinged did not answer in time. Holds the sequence number of the indirect ping.
    case nack(sequence: UInt32)
    /// A member does not answer.
    case suspect(Suspect)
    /// A member is alive.
    case alive(Alive)
    /// A member is dead, or has left.
    case dead(Dead)
    /// Bytes that the protocol carries and does not understand.
    case user([UInt8])
}
