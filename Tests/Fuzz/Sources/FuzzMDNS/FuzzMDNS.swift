import Wire

@testable import MDNS

/// What libFuzzer calls with each input: the text of the Lease `lbd-names`, and a datagram that a responder gets at
/// each stage of a name's start.
@_cdecl("LLVMFuzzerTestOneInput")
public func test(_ start: UnsafePointer<UInt8>?, _ count: Int) -> CInt {
    let bytes = Array(UnsafeBufferPointer(start: start, count: count))
    var reservations = Reservations(String(decoding: bytes, as: UTF8.self))
    reservations.expire(today: 20_000)
    precondition(reservations.text.utf8.count <= 131_072, "too long for an annotation")

    guard let message = try? Message(bytes[...]), let network = Prefix("192.168.1.240/24") else { return 0 }
    precondition((try? Message(message.bytes[...])) == message, "another message than was read")
    let channel = Channel(interfaceIndex: 2, family: .ipv4)
    var responder = Responder()
    _ = responder.handle(.channels([channel: [network]]), at: .zero)
    _ = responder.handle(.publish(["web.local": [network.address]], withdrawing: true), at: .zero)
    for second in Int64(0)..<16 {
        let now = Instant.zero.advanced(by: .seconds(second))
        for event in [Responder.Event.confirmed(now), .timer] { _ = responder.handle(event, at: now) }
        for port in [Channel.port, 40_000] where second == 0 || second > 12 {
            let source = SocketAddress(network.address, port: port)
            var sentCount = 0
            for case .send(let reply, _, _) in responder.handle(.received(message, from: source, on: channel), at: now)
            {
                sentCount += 1
                precondition(sentCount <= 2 && reply.bytes.count < 100, "a query is amplified")
                precondition(
                    reply.answers.compactMap(\.address).allSatisfy { $0 == network.address }, "a wrong address")
            }
        }
    }
    return 0
}
