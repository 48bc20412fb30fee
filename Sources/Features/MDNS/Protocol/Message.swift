import Wire

/// The parts of a DNS message (RFC 1035 section 4) that concern host names in multicast DNS (RFC 6762 section 18).
struct Message: Hashable, Sendable {
    /// A question of the class IN.
    struct Question: Hashable, Sendable {
        var name: String
        var type = RecordType.any
        /// The QU bit: the answer may come by unicast.
        var wantsUnicast = false
    }

    /// The size up to which records share a message. It fits IPv6's minimum MTU.
    private static let sizeLimitBytes = 1_200
    private static let (responseFlag, authoritativeFlag): (UInt16, UInt16) = (0x8000, 0x0400)
    private static let opcodeAndResponseCode: UInt16 = 0x780F

    var id: UInt16 = 0
    var isResponse = false
    var questions: [Question] = []
    /// In a query: what the client has cached.
    var answers: [ResourceRecord] = []
    /// In a query: what a host that probes for a name wants to publish.
    var authorities: [ResourceRecord] = []
    var additionals: [ResourceRecord] = []

    /// The message on the wire, without name compression.
    var bytes: [UInt8] {
        var writer = ByteWriter(capacity: 256)
        writer.write(id)
        writer.write(isResponse ? Self.responseFlag | Self.authoritativeFlag : 0)
        for count in [questions.count, answers.count, authorities.count, additionals.count] {
            writer.write(UInt16(clamping: count))
        }
        for question in questions {
            writer.write(name: question.name, type: question.type, isFlagged: question.wantsUnicast)
        }
        for record in answers + authorities + additionals { record.write(to: &writer) }
        return writer.bytes
    }

    /// As few responses as hold the `sets`. A set is never split.
    static func responses(_ sets: [[ResourceRecord]]) -> [Message] {
        merged(sets.map { Message(isResponse: true, answers: $0) })
    }

    /// As few queries as ask for all records of the `names`.
    static func queries(_ names: [String]) -> [Message] {
        merged(names.map { Message(questions: [Question(name: $0)]) })
    }

    private static func merged(_ parts: [Message]) -> [Message] {
        var (messages, room): ([Message], Int) = ([], 0)
        for part in parts {
            let size = part.bytes.count
            if size > room {
                messages.append(Message(isResponse: part.isResponse))
                room = sizeLimitBytes
            }
            messages[messages.count - 1].questions += part.questions
            messages[messages.count - 1].answers += part.answers
            room -= size
        }
        return messages
    }
}

extension Message {
    /// Reads a datagram, and skips the records that `ResourceRecord` does not describe.
    init(_ bytes: ArraySlice<UInt8>) throws(WireError) {
        var reader = ByteReader(bytes)
        id = try reader.read()
        let flags: UInt16 = try reader.read()
        guard flags & Self.opcodeAndResponseCode == 0 else { throw .invalid(field: "flags", value: UInt64(flags)) }
        isResponse = flags & Self.responseFlag != 0
        let counts: [UInt16] = try [reader.read(), reader.read(), reader.read(), reader.read()]
        for _ in 0..<counts[0] {
            guard let head = try reader.readHead(in: bytes) else { continue }
            questions.append(Question(name: head.name, type: head.type, wantsUnicast: head.isFlagged))
        }
        func section(_ count: UInt16) throws(WireError) -> [ResourceRecord] {
            var records: [ResourceRecord] = []
            for _ in 0..<count {
                if let record = try ResourceRecord(from: &reader, in: bytes) { records.append(record) }
            }
            return records
        }
        answers = try section(counts[1])
        authorities = try section(counts[2])
        additionals = try section(counts[3])
    }
}
