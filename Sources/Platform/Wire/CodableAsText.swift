/// A value that is stored in its usual text form.
public protocol CodableAsText: Codable, CustomStringConvertible {
    /// Parses `description`; nil for anything else.
    init?(_ text: String)
}

extension CodableAsText {
    /// Reads the text.
    public init(from decoder: any Decoder) throws {
        let text = try String(from: decoder)
        guard let value = Self(text) else {
            throw DecodingError.dataCorrupted(.init(codingPath: decoder.codingPath, debugDescription: text))
        }
        self = value
    }

    /// Writes the text.
    public func encode(to encoder: any Encoder) throws { try description.encode(to: encoder) }
}

extension IPAddress: CodableAsText {}
extension Prefix: CodableAsText {}

extension SocketAddress: CodableAsText {
    /// Parses an address with a port.
    public init?(_ text: String) { self.init(text, defaultPort: nil) }
}
