import Wire

extension [AddressRange] {
    /// Those that overlap `range`. The ranges must be ascending and must not overlap each other.
    func overlapping(_ range: AddressRange) -> ArraySlice<AddressRange> {
        var (low, high) = (0, count)
        while low < high {
            let middle = (low + high) / 2
            if self[middle].last < range.first { low = middle + 1 } else { high = middle }
        }
        return self[low...].prefix { $0.first <= range.last }
    }
}
