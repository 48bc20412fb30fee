/// One object of a list or of a watch event, read by the decoder's schema. An unreadable object does not make the whole
/// list fail.
enum Item: Decodable {
    case object(Object)
    /// Not what the schema says. Has the key if at least that could be read.
    case unreadable(ObjectKey?)

    private enum CodingKeys: CodingKey { case kind, metadata }

    init(from decoder: any Decoder) throws {
        let schema = try Schema.current(decoder)
        guard let members = try? decoder.container(keyedBy: CodingKeys.self),
            let metadata = try? members.decode(Metadata.self, forKey: .metadata)
        else {
            self = .unreadable(nil)
            return
        }
        let key = metadata.identity.key
        // An object in a list has no `kind` of its own; one in a watch has.
        let kind = try? members.decodeIfPresent(String.self, forKey: .kind)
        guard !key.name.isEmpty, kind == nil || kind == schema.kindName else {
            self = .unreadable(nil)
            return
        }
        do {
            self = .object(try schema.object(metadata, from: decoder))
        } catch {
            self = .unreadable(key)
        }
    }
}
