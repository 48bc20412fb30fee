import Wire

/// The contents of one nftables table, in terms close to nft(8)'s.
package struct Ruleset: Hashable, Sendable {
    /// A value that a rule can load.
    package enum Field: Hashable, Sendable {
        case source, destination, transport, port
        /// `ct original …`: as the client sent it, before any NAT.
        case originalSource, originalDestination, originalPort
        /// `ct reply saddr`: the endpoint that the connection goes to.
        case replySource
        /// `ct direction`: 0 for the client's packets, 1 for replies.
        case direction
        case inputInterface, inputName, inputKind, priority, mark, tcpFlags, tcpWindow
        case connectionState, connectionStatus, connectionMark
        /// The type of an ICMP or ICMPv6 message.
        case icmpType
        /// A number below `count`, at random or by the source address.
        case random(count: Int), hash(count: Int)
    }

    /// One step of a rule.
    package enum Statement: Hashable, Sendable {
        /// Continues if the field, reduced to `mask`, has these bytes.
        case match(Field, [UInt8], mask: [UInt8]? = nil)
        /// Continues if the set has the concatenation of the fields; or, unless `isIn`, if it lacks it.
        case lookup([Field], set: String, isIn: Bool = true)
        /// Adds the concatenation to the set.
        case add([Field], set: String)
        /// Adds it to an `expiringSet`, or renews it there.
        case update([Field], set: String)
        /// Goes to the chain that the map has for it.
        case dispatch([Field], map: String)
        /// DNAT to the address and port that the map has for it.
        case translate([Field], map: String)
        /// DNAT to this address; if nil, to the first one of the interface on which the packet came in.
        case redirect(to: IPAddress?)
        /// SNAT to this address.
        case translateSource(to: IPAddress)
        /// Has conntrack look the packet up in this zone. Replies stay in the default zone.
        case originalZone(UInt16)
        /// Sets or clears these bits of the packet's mark.
        case mark(UInt32, isSet: Bool)
        /// Sets and clears bits of the connection's mark.
        case markConnection(set: UInt32, clear: UInt32 = 0)
        case goto(String)
        case accept, drop, reset, masquerade

        /// Continues if a TCP segment lacks the flag SYN.
        package static let withoutSYN = match(.tcpFlags, [0], mask: [0x02])
    }

    /// A named list of rules. Without a `base`, only other rules lead to it.
    package struct Chain: Hashable, Sendable {
        /// The raw values are those of NF_INET_….
        package enum Hook: UInt32, Sendable { case prerouting = 0, forward = 2, output = 3, postrouting = 4 }

        /// Where packets enter a chain.
        package struct Base: Hashable, Sendable {
            /// Whether it is of the type nat; otherwise filter.
            package var isNAT: Bool
            /// The point on a packet's path.
            package var hook: Hook
            /// Chains with a lower one come first at that point.
            package var priority: Int32

            /// A base with these properties.
            package init(isNAT: Bool = false, hook: Hook, priority: Int32) {
                (self.isNAT, self.hook, self.priority) = (isNAT, hook, priority)
            }
        }

        /// What `Statement.goto` and maps call it.
        package var name: String
        /// nil for a regular chain.
        package var base: Base?
        /// The statements of each rule, in order.
        package var rules: [[Statement]]

        /// A chain with these rules.
        package init(name: String, base: Base? = nil, rules: [[Statement]]) {
            (self.name, self.base, self.rules) = (name, base, rules)
        }
    }

    /// A set, or a map.
    package struct Container: Hashable, Sendable {
        /// lbd changes the elements of a `refilledSet` and the rules those of a `dynamicSet`. The others are constant.
        package enum Kind: Hashable, Sendable {
            case set, refilledSet, dynamicSet, chainMap, endpointMap
            /// A dynamic set whose elements last this long.
            case expiringSet(Duration)
        }

        /// A key, and in a map its value.
        package struct Element: Hashable, Sendable {
            /// The bytes of each field, padded to four.
            package var key: [UInt8]
            /// The value in a `chainMap`.
            package var chain: String?
            /// The value in an `endpointMap`.
            package var endpoint: SocketAddress?

            /// An element with this key, and at most one value.
            package init(key: [UInt8], chain: String? = nil, endpoint: SocketAddress? = nil) {
                (self.key, self.chain, self.endpoint) = (key, chain, endpoint)
            }
        }

        /// What statements call it.
        package var name: String
        /// Whether it is a set or a map, and who may change it.
        package var kind: Kind
        /// The fields that make up a key.
        package var key: [Field]
        /// What it holds at first.
        package var elements: [Element]

        /// A container with these elements.
        package init(name: String, kind: Kind = .set, key: [Field], elements: [Element] = []) {
            (self.name, self.kind, self.key, self.elements) = (name, kind, key, elements)
        }
    }

    /// The table's family: ip or ip6.
    package var family: AddressFamily
    /// Its sets and maps.
    package var containers: [Container]
    /// Its base chains and regular chains.
    package var chains: [Chain]

    /// A table with these contents.
    package init(family: AddressFamily, containers: [Container] = [], chains: [Chain]) {
        (self.family, self.containers, self.chains) = (family, containers, chains)
    }
}

extension FixedWidthInteger {
    /// The bytes in the machine's order, as the kernel has its own numbers.
    package var nativeBytes: [UInt8] { withUnsafeBytes(of: self) { Array($0) } }
}

extension SocketAddress {
    /// The port as a part of a concatenation.
    package var portBytes: [UInt8] { [UInt8(port >> 8), UInt8(port & 0xFF), 0, 0] }
}
