/// One page of a list.
struct ListPage: Decodable {
    /// metadata.resourceVersion: where a watch can begin.
    let resourceVersion: String
    /// metadata.continue: the token for the next page; nil on the last.
    let continuation: String?
    /// The objects, in the server's order.
    let items: [Item]

    private enum CodingKeys: CodingKey { case kind, metadata, items }

    private enum MetadataKeys: CodingKey { case resourceVersion, `continue` }

    /// Throws unless this is a list of the right kind: an object that is missing from a list counts as deleted.
    init(from decoder: any Decoder) throws {
        let schema = try Schema.current(decoder)
        let members = try decoder.container(keyedBy: CodingKeys.self)
        guard try members.decode(String.self, forKey: .kind) == schema.listName, members.contains(.items) else {
            throw DecodingError.dataCorruptedError(
                forKey: .kind, in: members, debugDescription: "not the list asked for")
        }
        let metadata = try members.nestedContainer(keyedBy: MetadataKeys.self, forKey: .metadata)
        resourceVersion = try metadata.decode(String.self, forKey: .resourceVersion)
        let token = try metadata.decodeIfPresent(String.self, forKey: .continue) ?? ""
        continuation = token.isEmpty ? nil : token
        guard !resourceVersion.isEmpty else {
            throw DecodingError.dataCorruptedError(
                forKey: .resourceVersion, in: metadata, debugDescription: "no resourceVersion")
        }
        items = try members.decodeIfPresent([Item].self, forKey: .items) ?? []
    }
}
