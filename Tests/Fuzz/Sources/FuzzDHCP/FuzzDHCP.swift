import DHCP
import Wire

/// What libFuzzer calls with each input: a frame, which a running survey on interface 2 gets as it came, and again as a
/// reply to its first client. A client that gets and keeps a lease receives both too.
@_cdecl("LLVMFuzzerTestOneInput")
public func test(_ start: UnsafePointer<UInt8>?, _ count: Int) -> CInt {
    let bytes = Array(UnsafeBufferPointer(start: start, count: count))
    var rng = PRNG(seed: 1)
    var survey = Survey()
    var question: Frame?
    for directive in survey.handle(.start([2: own]), at: .zero, using: &rng) {
        if case .send(let frame, on: 2) = directive { question = frame }
    }
    precondition(question != nil, "nothing is asked")
    precondition(survey.handle(.received(bytes[...], on: 2), at: .zero, using: &rng).isEmpty, "an offer to nobody")
    if var frame = try? Frame(bytes[...]) {
        precondition((try? Frame(written(frame)[...])) == frame, "another frame than was read")
        frame.message.transactionID = question?.message.transactionID ?? 0
        frame.message.clientHardwareAddress = question?.message.clientHardwareAddress ?? .zero
        _ = survey.handle(.received(written(frame)[...], on: 2), at: .zero, using: &rng)
    }
    lease(bytes)
    // As the records of a DNS answer, after their number.
    let query = NameQuery(id: 1, hostName: "nas")
    var answer = query.bytes + bytes.dropFirst()
    answer[7] = bytes.first ?? 0
    _ = try? query.addresses(in: answer[...])
    for second in Int64(1)...8 {
        let now = Instant.zero.advanced(by: .seconds(second))
        for directive in survey.handle(.timer, at: now, using: &rng) {
            guard case .ended(let offers, unasked: []) = directive else { continue }
            precondition(offers.count <= 1 && offers.allSatisfy { $0.address != .unspecified })
            return 0
        }
    }
    preconditionFailure("it does not end")
}

/// Whatever a server replies, the client keeps its request rate and never takes one of the node's own addresses.
private func lease(_ bytes: [UInt8]) {
    var rng = PRNG(seed: 1)
    var client = Client()
    let node = IPv4Address(rawValue: 0xC0A8_020B)
    _ = client.handle(.use(Place(interfaceIndex: 2, hardwareAddress: own, addresses: [node])), at: .zero, using: &rng)
    let identity = Identity(digest: [UInt8](repeating: 7, count: 32), hostName: "web")
    var directives = client.handle(.lease(identity, of: nil), at: .zero, using: &rng)
    for second in Int64(0)..<8 {
        let now = Instant.zero.advanced(by: .seconds(second * 60))
        var questions: [Frame] = []
        for directive in directives {
            switch directive {
            case .send(let frame, on: 2): questions.append(frame)
            case .report(.granted(_, let address, _, _)): precondition(address != .unspecified && address != node)
            default: break
            }
        }
        precondition(questions.count <= 4, "a burst of questions")
        directives = client.handle(.received(bytes[...], on: 2), at: now, using: &rng)
        if var answer = try? Frame(bytes[...]), let question = questions.last {
            answer.message.transactionID = question.message.transactionID
            answer.message.clientHardwareAddress = question.message.clientHardwareAddress
            directives += client.handle(.received(written(answer)[...], on: 2), at: now, using: &rng)
        }
        directives += client.handle(.timer, at: now, using: &rng)
    }
}

private let own = MACAddress(rawValue: 0x0200_0A4D_000C)

private func written(_ frame: Frame) -> [UInt8] {
    var writer = ByteWriter(capacity: 1_514)
    frame.write(to: &writer)
    return writer.bytes
}
