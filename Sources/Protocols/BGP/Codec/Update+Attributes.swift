internal import Wire

/// Reads the routes in the path attributes of an UPDATE, and the attributes that lbd writes itself. lbd uses no route
/// that it receives, so any other attribute is passed over, and so is a malformed one without routes (RFC 7606).
extension Update {
    /// Reads all of `bytes`.
    mutating func readAttributes(_ bytes: ArraySlice<UInt8>, _ codec: Codec) throws(BGPError) {
        var reader = ByteReader(bytes)
        while reader.remaining > 0 {
            let start = bytes.endIndex - reader.remaining
            guard let flags = try? reader.read(UInt8.self), let type = try? reader.read(UInt8.self),
                let length = reader.readLength(isExtended: flags & AttributeType.Flag.extendedLength != 0),
                let value = try? reader.read(length)
            else { return }
            let whole = bytes[start..<(bytes.endIndex - reader.remaining)]
            let numbers = Self.numbers(value)
            switch AttributeType(rawValue: type) {
            // Section 3 (g).
            case .reach where reach != nil, .unreach where unreach != nil: throw .malformedAttributeList
            case .reach: reach = try Self.reach(value, whole)
            case .unreach: unreach = try Self.unreach(value, whole)
            case .origin: attributes.origin = value.first.flatMap { .init(rawValue: $0) }
            case .asPath: attributes.asPath = ASPath(value, hasFourOctets: codec.hasFourOctetASNs)
            case .nextHop: attributes.nextHop = numbers.first.map { IPv4Address(rawValue: $0) }
            case .multiExitDiscriminator: attributes.multiExitDiscriminator = numbers.first
            case .localPreference: attributes.localPreference = numbers.first
            case .communities: attributes.communities = numbers.map { Community(rawValue: $0) }
            case .largeCommunities:
                attributes.largeCommunities = stride(from: 0, to: numbers.count - 2, by: 3).map {
                    LargeCommunity(numbers[$0], numbers[$0 + 1], numbers[$0 + 2])
                }
            case .as4Path, nil: break
            }
        }
    }

    /// The numbers of four octets in `value`.
    private static func numbers(_ value: ArraySlice<UInt8>) -> [UInt32] {
        var reader = ByteReader(value)
        return (0..<value.count / 4).compactMap { _ in try? reader.read(UInt32.self) }
    }

    /// Reads MP_REACH_NLRI; nil for a family that lbd does not support.
    private static func reach(
        _ value: ArraySlice<UInt8>, _ whole: ArraySlice<UInt8>
    ) throws(BGPError) -> Update.Reach? {
        var reader = ByteReader(value)
        guard let afi = try? reader.read(UInt16.self), let safi = try? reader.read(UInt8.self),
            let length = try? reader.read(UInt8.self), let hop = try? reader.read(Int(length)),
            (try? reader.read(UInt8.self)) != nil, let rest = try? reader.read(reader.remaining)
        else { throw .malformedRoutes(Array(whole)) }
        let family = RouteFamily(afi: afi, safi: safi)
        guard let unicast = family.unicast else { return nil }
        guard let nextHop = nextHop(hop, unicast), let prefixes = Prefix.list(rest, unicast) else {
            throw .malformedRoutes(Array(whole))
        }
        return Update.Reach(family, nextHop: nextHop, prefixes: prefixes)
    }

    private static func nextHop(_ bytes: ArraySlice<UInt8>, _ family: AddressFamily) -> Update.NextHop? {
        var reader = ByteReader(bytes)
        switch bytes.count {
        case 4 where family == .ipv4:
            return (try? reader.readIPv4Address()).map { Update.NextHop(.v4($0)) }
        case 16:
            return (try? reader.readIPv6Address()).map { Update.NextHop(.v6($0)) }
        case 32:
            guard let address = try? reader.readIPv6Address(), let linkLocal = try? reader.readIPv6Address() else {
                return nil
            }
            return Update.NextHop(.v6(address), linkLocal: linkLocal)
        default:
            return nil
        }
    }

    /// Reads MP_UNREACH_NLRI; nil for a family that lbd does not support.
    private static func unreach(
        _ value: ArraySlice<UInt8>, _ whole: ArraySlice<UInt8>
    ) throws(BGPError) -> Update.Unreach? {
        var reader = ByteReader(value)
        guard let afi = try? reader.read(UInt16.self), let safi = try? reader.read(UInt8.self),
            let rest = try? reader.read(reader.remaining)
        else { throw .malformedRoutes(Array(whole)) }
        let family = RouteFamily(afi: afi, safi: safi)
        guard let unicast = family.unicast else { return nil }
        guard let prefixes = Prefix.list(rest, unicast) else { throw .malformedRoutes(Array(whole)) }
        return Update.Unreach(family, prefixes: prefixes)
    }
}
