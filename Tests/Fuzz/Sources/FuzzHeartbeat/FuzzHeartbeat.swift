import Heartbeat
import Wire

/// What libFuzzer calls with each input: a packet as another daemon sends it. Whatever parses has only one encoding.
@_cdecl("LLVMFuzzerTestOneInput")
public func test(_ start: UnsafePointer<UInt8>?, _ count: Int) -> CInt {
    let bytes = Array(UnsafeBufferPointer(start: start, count: count))
    guard let packet = try? Packet(bytes) else { return 0 }
    precondition(packet.bytes == bytes, "it is written otherwise than it was read")
    var detector = FailureDetector(name: "pi1", instance: 1)
    var rng = PRNG(seed: 1)
    _ = detector.handle(.members([packet.sender: packet.instance]), at: .zero, using: &rng)
    for directive in detector.handle(.received(packet), at: .zero, using: &rng) {
        guard case .send(let reply, _) = directive else { continue }
        precondition((try? Packet(reply.bytes)) == reply, "a reply that nobody can read")
    }
    return 0
}
