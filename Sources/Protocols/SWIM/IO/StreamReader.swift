/// Puts together the message that comes on a connection, in pieces of any size, encrypted with a long key or a short
/// one.
struct StreamReader {
    /// A message that has come.
    struct Reading {
        var message: StreamMessage
        /// The key that it was encrypted with.
        var choice: Keys.Choice
    }

    /// The codecs to try if the long key does not fit.
    private let others: [(choice: Keys.Choice, codec: Codec)]
    private var decoder: StreamDecoder
    /// All bytes so far, for the other codecs.
    private var bytes: [UInt8] = []

    /// A reader for all bytes of a connection in one direction, from the first one.
    init(_ keys: Keys) {
        others = keys.alongside.enumerated().map { (.alongside($0), $1) } + [(.short, keys.short)]
        decoder = StreamDecoder(keys.long)
    }

    /// Appends the next piece. Returns the message once it is whole.
    ///
    /// - Throws: `SWIMError` if no message can come of these bytes any more.
    mutating func append(_ piece: ArraySlice<UInt8>) throws(SWIMError) -> Reading? {
        guard bytes.count + piece.count <= TransportLimit.streamBytes else {
            throw .tooLarge(limitBytes: TransportLimit.streamBytes)
        }
        bytes += piece
        do throws(SWIMError) {
            return try decoder.append(piece).map { Reading(message: $0, choice: .long) }
        } catch .notDecryptable {
            for (choice, codec) in others {
                var decoder = StreamDecoder(codec)
                do throws(SWIMError) {
                    return try decoder.append(bytes).map { Reading(message: $0, choice: choice) }
                } catch .notDecryptable {}
            }
            throw .notDecryptable
        }
    }
}
