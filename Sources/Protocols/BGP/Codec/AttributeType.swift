/// The types of path attributes that lbd writes, by IANA's numbers.
enum AttributeType: UInt8 {
    case origin = 1
    case asPath = 2
    case nextHop = 3
    case multiExitDiscriminator = 4
    case localPreference = 5
    case communities = 8
    case reach = 14
    case unreach = 15
    case as4Path = 17
    case largeCommunities = 32

    /// The flags in an attribute's first byte.
    enum Flag {
        static let optional: UInt8 = 0x80
        static let transitive: UInt8 = 0x40
        static let extendedLength: UInt8 = 0x10
    }

    /// The flags `optional` and `transitive` that the type requires.
    var flags: UInt8 {
        switch self {
        case .origin, .asPath, .nextHop, .localPreference: Flag.transitive
        case .multiExitDiscriminator, .reach, .unreach: Flag.optional
        case .communities, .as4Path, .largeCommunities: Flag.optional | Flag.transitive
        }
    }
}
