// These shadow the standard library's. The compiler would otherwise copy and optimize the whole merge sort for each
// call, which takes a tenth of the build and a megabyte of code. Its `sort` is about three times as fast: call that
// where a failover sorts thousands of elements.
extension Sequence {
    /// The elements in ascending order. Equal ones keep their order.
    @inlinable public func sorted(by isLess: (Element, Element) throws -> Bool) rethrows -> [Element] {
        let elements = Array(self)
        guard elements.count > 1 else { return elements }
        return try sortedIndices(count: elements.count) { try isLess(elements[$0], elements[$1]) }.map { elements[$0] }
    }
}

extension Sequence where Element: Comparable {
    /// The elements in ascending order.
    @inlinable public func sorted() -> [Element] { sorted(by: <) }
}

extension Sequence<IPAddress> {
    /// The addresses in ascending order.
    @inlinable public func sorted() -> [IPAddress] { sortedAddresses(Array(self)) }
}

@usableFromInline @inline(never)
func sortedAddresses(_ addresses: consuming [IPAddress]) -> [IPAddress] {
    addresses.sort()
    return addresses
}

@usableFromInline @inline(never)
func sortedIndices(count: Int, by isLess: (Int, Int) throws -> Bool) rethrows -> [Int] {
    var indices = Array(0..<count)
    try indices.sort(by: isLess)
    return indices
}
