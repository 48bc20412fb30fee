import Wire

/// How many addresses there are of each family.
struct FamilyCounts: Hashable {
    var ipv4 = 0
    var ipv6 = 0

    var total: Int { ipv4 + ipv6 }

    /// The number of `family`.
    subscript(family: AddressFamily) -> Int {
        get { family == .ipv4 ? ipv4 : ipv6 }
        set {
            switch family {
            case .ipv4: ipv4 = newValue
            case .ipv6: ipv6 = newValue
            }
        }
    }
}
