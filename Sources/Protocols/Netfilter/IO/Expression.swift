internal import CNftnl
import Wire

/// An instruction of the nftables virtual machine, with libnftnl's attributes.
struct Expression {
    var name: String
    var attributes: [(Int, [UInt8])]

    /// `numbers` are the attributes of 32 bits.
    fileprivate init(
        _ name: String, _ numbers: KeyValuePairs<Int, UInt32> = [:], _ others: KeyValuePairs<Int, [UInt8]> = [:]
    ) {
        self.name = name
        attributes = numbers.map { ($0, $1.nativeBytes) } + others.map { ($0, $1) }
    }
}

/// The register at which each statement begins. Registers have four bytes, and a longer value runs on into the next.
private let scratch = NFT_REG32_00.rawValue

extension AddressFamily {
    var netfilterProtocol: UInt32 { UInt32(self == .ipv4 ? NFPROTO_IPV4 : NFPROTO_IPV6) }
}

extension String {
    fileprivate var terminated: [UInt8] { Array(utf8) + [0] }
}

extension Ruleset.Field {
    /// Its length in bytes, padded to whole registers; and the number of its type, for nft(8)'s listing.
    fileprivate func layout(_ family: AddressFamily) -> (length: Int, type: UInt32) {
        switch self {
        case .source, .destination, .originalSource, .originalDestination, .replySource:
            family == .ipv4 ? (4, 7) : (16, 8)
        case .transport: (4, 12)
        case .port, .originalPort: (4, 13)
        case .icmpType: (4, family == .ipv4 ? 14 : 29)
        case .inputInterface: (4, 20)
        case .inputName, .inputKind: (16, 41)
        case .priority, .mark, .direction, .tcpFlags, .tcpWindow, .random, .hash: (4, 19)
        case .connectionState, .connectionStatus, .connectionMark: (4, 19)
        }
    }

    fileprivate func load(into register: UInt32, _ family: AddressFamily) -> [Expression] {
        let (isIPv4, addressLength) = (family == .ipv4, UInt32(family.bitWidth / 8))
        func payload(_ base: nft_payload_bases, _ offset: UInt32, _ length: UInt32) -> [Expression] {
            [
                Expression(
                    "payload",
                    [
                        NFTNL_EXPR_PAYLOAD_DREG: register, NFTNL_EXPR_PAYLOAD_BASE: base.rawValue,
                        NFTNL_EXPR_PAYLOAD_OFFSET: offset, NFTNL_EXPR_PAYLOAD_LEN: length,
                    ])
            ]
        }
        func meta(_ key: nft_meta_keys) -> [Expression] {
            [Expression("meta", [NFTNL_EXPR_META_DREG: register, NFTNL_EXPR_META_KEY: key.rawValue])]
        }
        func connection(_ key: nft_ct_keys) -> [Expression] {
            [Expression("ct", [NFTNL_EXPR_CT_DREG: register, NFTNL_EXPR_CT_KEY: key.rawValue])]
        }
        func tracked(_ key: nft_ct_keys, isReply: Bool = false) -> [Expression] {
            [
                Expression(
                    "ct", [NFTNL_EXPR_CT_DREG: register, NFTNL_EXPR_CT_KEY: key.rawValue],
                    [NFTNL_EXPR_CT_DIR: [isReply ? 1 : 0]])
            ]
        }
        switch self {
        case .source: return payload(NFT_PAYLOAD_NETWORK_HEADER, isIPv4 ? 12 : 8, addressLength)
        case .destination: return payload(NFT_PAYLOAD_NETWORK_HEADER, isIPv4 ? 16 : 24, addressLength)
        case .port: return payload(NFT_PAYLOAD_TRANSPORT_HEADER, 2, 2)
        case .tcpFlags: return payload(NFT_PAYLOAD_TRANSPORT_HEADER, 13, 1)
        case .tcpWindow: return payload(NFT_PAYLOAD_TRANSPORT_HEADER, 14, 2)
        case .icmpType: return payload(NFT_PAYLOAD_TRANSPORT_HEADER, 0, 1)
        case .transport: return meta(NFT_META_L4PROTO)
        case .inputInterface: return meta(NFT_META_IIF)
        case .inputName: return meta(NFT_META_IIFNAME)
        case .inputKind: return meta(NFT_META_IIFKIND)
        case .priority: return meta(NFT_META_PRIORITY)
        case .mark: return meta(NFT_META_MARK)
        case .originalSource: return tracked(isIPv4 ? NFT_CT_SRC_IP : NFT_CT_SRC_IP6)
        case .originalDestination: return tracked(isIPv4 ? NFT_CT_DST_IP : NFT_CT_DST_IP6)
        case .replySource: return tracked(isIPv4 ? NFT_CT_SRC_IP : NFT_CT_SRC_IP6, isReply: true)
        case .originalPort: return tracked(NFT_CT_PROTO_DST)
        case .connectionState: return connection(NFT_CT_STATE)
        case .connectionStatus: return connection(NFT_CT_STATUS)
        case .connectionMark: return connection(NFT_CT_MARK)
        case .direction: return connection(NFT_CT_DIRECTION)
        case .random(let count):
            return [
                Expression(
                    "numgen",
                    [
                        NFTNL_EXPR_NG_DREG: register, NFTNL_EXPR_NG_MODULUS: UInt32(count),
                        NFTNL_EXPR_NG_TYPE: NFT_NG_RANDOM.rawValue,
                    ])
            ]
        case .hash(let count):
            // A fixed seed, so that a client gets the same endpoint from each node and each table.
            let hash = Expression(
                "hash",
                [
                    NFTNL_EXPR_HASH_SREG: register, NFTNL_EXPR_HASH_DREG: register, NFTNL_EXPR_HASH_LEN: addressLength,
                    NFTNL_EXPR_HASH_MODULUS: UInt32(count), NFTNL_EXPR_HASH_SEED: 0,
                ])
            return Self.source.load(into: register, family) + [hash]
        }
    }
}

extension [Ruleset.Field] {
    /// The length of the concatenation in bytes.
    func length(_ family: AddressFamily) -> Int { reduce(0) { $0 + $1.layout(family).length } }

    /// nft(8)'s number for the type of the concatenation.
    func type(_ family: AddressFamily) -> UInt32 { reduce(0) { $0 << 6 | $1.layout(family).type } }

    fileprivate func load(_ family: AddressFamily) -> [Expression] {
        indices.flatMap { self[$0].load(into: scratch + UInt32(Array(self[..<$0]).length(family) / 4), family) }
    }
}

extension Ruleset.Statement {
    func expressions(_ family: AddressFamily) -> [Expression] {
        switch self {
        case .match(let field, let value, let mask):
            let compare = Expression(
                "cmp", [NFTNL_EXPR_CMP_SREG: scratch, NFTNL_EXPR_CMP_OP: NFT_CMP_EQ.rawValue],
                [NFTNL_EXPR_CMP_DATA: value])
            let reduce = mask.map { [Self.bitwise(and: $0, xor: $0.map { _ in 0 })] } ?? []
            return field.load(into: scratch, family) + reduce + [compare]
        case .lookup(let fields, let set, let isIn):
            let flags = isIn ? 0 : NFT_LOOKUP_F_INV.rawValue
            return fields.load(family) + [
                Expression(
                    "lookup", [NFTNL_EXPR_LOOKUP_SREG: scratch, NFTNL_EXPR_LOOKUP_FLAGS: flags],
                    [NFTNL_EXPR_LOOKUP_SET: set.terminated])
            ]
        case .add(let fields, let set): return fields.load(family) + [Self.write(set, NFT_DYNSET_OP_ADD)]
        case .update(let fields, let set): return fields.load(family) + [Self.write(set, NFT_DYNSET_OP_UPDATE)]
        case .dispatch(let fields, let map):
            return fields.load(family) + [Self.read(map, into: NFT_REG_VERDICT.rawValue)]
        case .translate(let fields, let map):
            let translate = Expression(
                "nat",
                [
                    NFTNL_EXPR_NAT_TYPE: NFT_NAT_DNAT.rawValue, NFTNL_EXPR_NAT_FAMILY: family.netfilterProtocol,
                    NFTNL_EXPR_NAT_REG_ADDR_MIN: scratch,
                    NFTNL_EXPR_NAT_REG_PROTO_MIN: scratch + UInt32(family.bitWidth / 32),
                ])
            return fields.load(family) + [Self.read(map, into: scratch), translate]
        case .redirect(to: nil): return [Expression("redir")]
        case .redirect(to: let address?): return Self.nat(NFT_NAT_DNAT, to: address)
        case .translateSource(to: let address): return Self.nat(NFT_NAT_SNAT, to: address)
        case .originalZone(let zone):
            let set = Expression(
                "ct", [NFTNL_EXPR_CT_SREG: scratch, NFTNL_EXPR_CT_KEY: NFT_CT_ZONE.rawValue], [NFTNL_EXPR_CT_DIR: [0]])
            return [Self.load(zone.nativeBytes), set]
        case .mark(let bits, let isSet):
            return Ruleset.Field.mark.load(into: scratch, family) + [
                Self.bitwise(and: (~bits).nativeBytes, xor: (isSet ? bits : 0).nativeBytes),
                Expression("meta", [NFTNL_EXPR_META_SREG: scratch, NFTNL_EXPR_META_KEY: NFT_META_MARK.rawValue]),
            ]
        case .markConnection(let set, let clear):
            return Ruleset.Field.connectionMark.load(into: scratch, family) + [
                Self.bitwise(and: (~(set | clear)).nativeBytes, xor: set.nativeBytes),
                Expression("ct", [NFTNL_EXPR_CT_SREG: scratch, NFTNL_EXPR_CT_KEY: NFT_CT_MARK.rawValue]),
            ]
        case .goto(let chain): return [Self.verdict(NFT_GOTO.rawValue, [NFTNL_EXPR_IMM_CHAIN: chain.terminated])]
        case .accept: return [Self.verdict(NF_ACCEPT)]
        case .drop: return [Self.verdict(NF_DROP)]
        case .reset: return [Expression("reject", [NFTNL_EXPR_REJECT_TYPE: NFT_REJECT_TCP_RST.rawValue])]
        case .masquerade: return [Expression("masq", [NFTNL_EXPR_MASQ_FLAGS: UInt32(NF_NAT_RANGE_PROTO_RANDOM_FULLY)])]
        }
    }

    private static func nat(_ type: nft_nat_types, to address: IPAddress) -> [Expression] {
        let translate = Expression(
            "nat",
            [
                NFTNL_EXPR_NAT_TYPE: type.rawValue, NFTNL_EXPR_NAT_FAMILY: address.family.netfilterProtocol,
                NFTNL_EXPR_NAT_REG_ADDR_MIN: scratch,
            ])
        return [load(address.bytes), translate]
    }

    private static func load(_ value: [UInt8]) -> Expression {
        Expression("immediate", [NFTNL_EXPR_IMM_DREG: scratch], [NFTNL_EXPR_IMM_DATA: value])
    }

    private static func read(_ map: String, into register: UInt32) -> Expression {
        Expression(
            "lookup", [NFTNL_EXPR_LOOKUP_SREG: scratch, NFTNL_EXPR_LOOKUP_DREG: register],
            [NFTNL_EXPR_LOOKUP_SET: map.terminated])
    }

    private static func write(_ set: String, _ operation: nft_dynset_ops) -> Expression {
        Expression(
            "dynset", [NFTNL_EXPR_DYNSET_SREG_KEY: scratch, NFTNL_EXPR_DYNSET_OP: operation.rawValue],
            [NFTNL_EXPR_DYNSET_SET_NAME: set.terminated])
    }

    private static func bitwise(and mask: [UInt8], xor: [UInt8]) -> Expression {
        Expression(
            "bitwise",
            [
                NFTNL_EXPR_BITWISE_SREG: scratch, NFTNL_EXPR_BITWISE_DREG: scratch,
                NFTNL_EXPR_BITWISE_LEN: UInt32(mask.count),
            ],
            [NFTNL_EXPR_BITWISE_MASK: mask, NFTNL_EXPR_BITWISE_XOR: xor])
    }

    private static func verdict(_ code: Int32, _ others: KeyValuePairs<Int, [UInt8]> = [:]) -> Expression {
        Expression(
            "immediate",
            [NFTNL_EXPR_IMM_DREG: NFT_REG_VERDICT.rawValue, NFTNL_EXPR_IMM_VERDICT: UInt32(bitPattern: code)], others)
    }
}
