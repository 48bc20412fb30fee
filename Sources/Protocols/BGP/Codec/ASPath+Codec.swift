internal import Wire

extension ASPath {
    /// Reads an attribute's value, whose AS numbers have four octets or two; nil if it is malformed.
    init?(_ value: ArraySlice<UInt8>, hasFourOctets: Bool) {
        segments = []
        var reader = ByteReader(value)
        while reader.remaining > 0 {
            guard let number = try? reader.read(UInt8.self), let kind = Kind(rawValue: number),
                let count = try? reader.read(UInt8.self), count > 0
            else { return nil }
            var asns: [UInt32] = []
            for _ in 0..<count {
                let asn =
                    hasFourOctets ? try? reader.read(UInt32.self) : (try? reader.read(UInt16.self)).map(UInt32.init)
                guard let asn else { return nil }
                asns.append(asn)
            }
            segments.append(Segment(kind, asns))
        }
    }

    /// The attribute's value. With two octets, `Open.transitionASN` replaces AS numbers that do not fit.
    func bytes(hasFourOctets: Bool) -> [UInt8] {
        var writer = ByteWriter()
        for segment in segments {
            writer.write(segment.kind.rawValue)
            writer.write(UInt8(clamping: segment.asns.count))
            for asn in segment.asns.prefix(Int(UInt8.max)) {
                if hasFourOctets {
                    writer.write(asn)
                } else {
                    writer.write(UInt16(exactly: asn) ?? Open.transitionASN)
                }
            }
        }
        return writer.bytes
    }
}
