import FoundationEssentials

extension Secret {
    private enum CodingKeys: CodingKey { case data }

    private struct Entries: Decodable {
        let secretkey: Data?
        let password: Data?
    }

    /// Reads core/v1 Secret. JSONDecoder decodes the Base64 text.
    init(_ metadata: Metadata, from decoder: any Decoder) throws {
        let members = try decoder.container(keyedBy: CodingKeys.self)
        let entries = try members.decodeIfPresent(Entries.self, forKey: .data)
        self.init(
            metadata: metadata.identity, secretKey: entries?.secretkey.map { [UInt8]($0) },
            password: entries?.password.map { [UInt8]($0) })
    }
}
