package import Wire

extension Pool {
    /// How many addresses the pool can give away; saturates.
    package var capacity: UInt128 {
        let (sum, overflow) = capacity(of: .ipv4).addingReportingOverflow(capacity(of: .ipv6))
        return overflow ? .max : sum
    }

    /// How many addresses of `family` it can give away; saturates.
    package func capacity(of family: AddressFamily) -> UInt128 {
        ranges.filter { $0.family == family }.reduce(0) { sum, range in
            let (total, overflow) = sum.addingReportingOverflow(range.count - (avoidsBuggyIPs ? range.buggyCount : 0))
            return overflow ? .max : total
        }
    }
}

extension AddressRange {
    /// How many of its IPv4 addresses end in .0 or .255.
    fileprivate var buggyCount: UInt128 {
        guard family == .ipv4 else { return 0 }
        let (low, high) = (first.rawValue, last.rawValue)
        /// How many numbers up to `limit`, itself left out, end in `octet`.
        func count(below limit: UInt128, endingIn octet: UInt128) -> UInt128 {
            limit >> 8 + (limit & 255 > octet ? 1 : 0)
        }
        return [0, 255].reduce(0) { $0 + count(below: high + 1, endingIn: $1) - count(below: low, endingIn: $1) }
    }
}
