import ARP
import Wire

/// What libFuzzer calls with each input: another node's message about clients, or the file of an earlier daemon. A
/// message that parses is encoded as it came, and a node that owns 10.77.4.10 sends the resulting updates by unicast.
@_cdecl("LLVMFuzzerTestOneInput")
public func test(_ start: UnsafePointer<UInt8>?, _ count: Int) -> CInt {
    let bytes = Array(UnsafeBufferPointer(start: start, count: count))
    guard let message = try? ClientMessage(bytes, at: now) else { return 0 }
    precondition(message.bytes(at: now) == bytes, "another message than was read")
    guard case .clients(let clients) = message else { return 0 }
    var rng = PRNG(seed: 1)
    var announcer = Announcer(refreshInterval: .zero)
    _ = announcer.handle(.interface(2, MACAddress(rawValue: 0x0200_0A4D_000C)), at: now, using: &rng)
    _ = announcer.handle(.take(.v4(IPv4Address(rawValue: 0x0A4D_040A)), on: 2), at: now, using: &rng)
    _ = announcer.handle(.clients(clients), at: now, using: &rng)
    for directive in announcer.handle(.timer, at: now.advanced(by: .milliseconds(10)), using: &rng) {
        guard case .send(.arp(let frame), on: 2) = directive else { continue }
        precondition(!frame.destination.isMulticast && frame.destination != .zero, "not to one host")
        precondition(frame.packet.senderProtocolAddress.rawValue == 0x0A4D_040A, "not about the node's address")
    }
    return 0
}

private let now = Instant(nanoseconds: 86_400_000_000_000)
