import Wire

/// The contents of one nftables table, in terms close to nft(8)'s.
struct Ruleset: Hashable {
    /// A value that a rule can load.
    enum Field: Hashable {
        case source, destination, transport, port
        /// `ct original …`: as the client sent it, before any NAT.
        case originalSource, originalDestination, originalPort
        /// `ct reply saddr`: the endpoint that the connection goes to.
        case replySource
        case inputInterface, inputKind, priority, mark, connectionState
        /// A number below `count`, at random or by the source address.
        case random(count: Int), hash(count: Int)
    }

    enum Statement: Hashable {
        /// Continues if the field, reduced to `mask`, has these bytes.
        case match(Field, [UInt8], mask: [UInt8]? = nil)
        /// Continues if the set has the concatenation of the fields; or, unless `isIn`, if it lacks it.
        case lookup([Field], set: String, isIn: Bool = true)
        /// Adds the concatenation to the set.
        case add([Field], set: String)
        /// Goes to the chain that the map has for it.
        case dispatch([Field], map: String)
        /// DNAT to the address and port that the map has for it.
        case translate([Field], map: String)
        /// Sets or clears these bits of the packet's mark.
        case mark(UInt32, isSet: Bool)
        case goto(String)
        case accept, drop, reset, masquerade, notrack
    }

    struct Chain: Hashable {
        /// The raw values are those of NF_INET_….
        enum Hook: UInt32 { case prerouting = 0, forward = 2, output = 3, postrouting = 4 }

        /// Where packets enter a chain.
        struct Base: Hashable {
            var isNAT = false
            var hook: Hook
            var priority: Int32
        }

        var name: String
        var base: Base?
        var rules: [[Statement]]
    }

    /// A set, or a map.
    struct Container: Hashable {
        /// lbd changes the elements of a `refilledSet` and the rules those of a `dynamicSet`. The others are constant.
        enum Kind { case set, refilledSet, dynamicSet, chainMap, endpointMap }

        struct Element: Hashable {
            /// The bytes of each field, padded to four.
            var key: [UInt8]
            var chain: String?
            var endpoint: SocketAddress?
        }

        var name: String
        var kind = Kind.set
        var key: [Field]
        var elements: [Element] = []
    }

    var family: AddressFamily
    var containers: [Container]
    var chains: [Chain]
}

extension FixedWidthInteger {
    /// The bytes in the machine's order, as the kernel has its own numbers.
    var nativeBytes: [UInt8] { withUnsafeBytes(of: self) { Array($0) } }
}

extension SocketAddress {
    /// The port as a part of a concatenation.
    var portBytes: [UInt8] { [UInt8(port >> 8), UInt8(port & 0xFF), 0, 0] }
}
