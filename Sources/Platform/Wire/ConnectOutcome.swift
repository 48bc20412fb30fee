/// How a TCP connection attempt has ended.
public enum ConnectOutcome: Hashable, Sendable { case accepted, refused, failed }
