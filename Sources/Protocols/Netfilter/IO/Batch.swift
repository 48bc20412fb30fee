internal import CNftnl
internal import Glibc
import System
import Wire

/// The netlink messages of one nftables transaction, as libnftnl encodes them.
///
/// libnftables would be shorter to use, but it parses the tables of all other programs, and some of its releases crash
/// on those that a newer kube-proxy has made.
struct Batch {
    /// The most elements in one message, whose list must stay below 64 kB.
    private static let elementLimit = 256
    /// The most clients that a dynamic set holds.
    private static let dynamicLimit = 65_535

    private let tableName: String
    private(set) var bytes: [UInt8] = []
    private var scratch = [UInt64](repeating: 0, count: 8_192)
    private var sequence: UInt32 = 0

    /// Begins a transaction on the tables with this name.
    init(table name: String) {
        tableName = name
        append { nftnl_batch_begin($0, $1) }
    }

    /// Without this, the kernel checks the transaction and then discards it.
    mutating func end() { append { nftnl_batch_end($0, $1) } }

    /// Deletes the table, which need not exist.
    mutating func deleteTable(_ family: AddressFamily) throws(Errno) {
        try table(NFT_MSG_NEWTABLE, family)
        try table(NFT_MSG_DELTABLE, family)
    }

    /// Adds the table. If it `isOwned`, it belongs to the socket that sends this, and goes when that is closed.
    mutating func add(_ ruleset: Ruleset, isOwned: Bool) throws(Errno) {
        let family = ruleset.family
        try table(NFT_MSG_NEWTABLE, family, flags: isOwned ? NFT_TABLE_F_OWNER.rawValue : nil)
        for chain in ruleset.chains { try add(chain, family) }
        for container in ruleset.containers { try add(container, family) }
        for chain in ruleset.chains {
            for statements in chain.rules { try add(statements, to: chain.name, family) }
        }
        // Last, because the kernel walks through a map for each chain that begins to use it.
        for container in ruleset.containers { try fill(container, family) }
    }

    /// Replaces the elements of a set.
    mutating func refill(_ container: Ruleset.Container, _ family: AddressFamily) throws(Errno) {
        try elements(NFT_MSG_DELSETELEM, [], of: container, family)
        try fill(container, family)
    }

    private mutating func table(_ type: nf_tables_msg_types, _ family: AddressFamily, flags: UInt32? = nil)
        throws(Errno)
    {
        let table = try allocated(nftnl_table_alloc())
        defer { nftnl_table_free(table) }
        nftnl_table_set_str(table, UInt16(NFTNL_TABLE_NAME.rawValue), tableName)
        if let flags { nftnl_table_set_u32(table, UInt16(NFTNL_TABLE_FLAGS.rawValue), flags) }
        message(type, family) { nftnl_table_nlmsg_build_payload($0, table) }
    }

    private mutating func add(_ wanted: Ruleset.Chain, _ family: AddressFamily) throws(Errno) {
        let chain = try allocated(nftnl_chain_alloc())
        defer { nftnl_chain_free(chain) }
        nftnl_chain_set_str(chain, UInt16(NFTNL_CHAIN_TABLE.rawValue), tableName)
        nftnl_chain_set_str(chain, UInt16(NFTNL_CHAIN_NAME.rawValue), wanted.name)
        if let base = wanted.base {
            nftnl_chain_set_str(chain, UInt16(NFTNL_CHAIN_TYPE.rawValue), base.isNAT ? "nat" : "filter")
            nftnl_chain_set_u32(chain, UInt16(NFTNL_CHAIN_HOOKNUM.rawValue), base.hook.rawValue)
            nftnl_chain_set_s32(chain, UInt16(NFTNL_CHAIN_PRIO.rawValue), base.priority)
        }
        message(NFT_MSG_NEWCHAIN, family) { nftnl_chain_nlmsg_build_payload($0, chain) }
    }

    private mutating func add(_ statements: [Ruleset.Statement], to chain: String, _ family: AddressFamily)
        throws(Errno)
    {
        let rule = try allocated(nftnl_rule_alloc())
        defer { nftnl_rule_free(rule) }
        nftnl_rule_set_str(rule, UInt16(NFTNL_RULE_TABLE.rawValue), tableName)
        nftnl_rule_set_str(rule, UInt16(NFTNL_RULE_CHAIN.rawValue), chain)
        for expression in statements.flatMap({ $0.expressions(family) }) {
            let object = try allocated(nftnl_expr_alloc(expression.name))
            for (attribute, value) in expression.attributes {
                nftnl_expr_set(object, UInt16(attribute), value, UInt32(value.count))
            }
            nftnl_rule_add_expr(rule, object)
        }
        message(NFT_MSG_NEWRULE, family, flags: NLM_F_APPEND) { nftnl_rule_nlmsg_build_payload($0, rule) }
    }

    private mutating func add(_ container: Ruleset.Container, _ family: AddressFamily) throws(Errno) {
        let set = try makeSet(container.name)
        defer { nftnl_set_free(set) }
        func put(_ attribute: nftnl_set_attr, _ value: some BinaryInteger) {
            nftnl_set_set_u32(set, UInt16(attribute.rawValue), UInt32(value))
        }
        put(NFTNL_SET_ID, sequence)
        put(NFTNL_SET_KEY_TYPE, container.key.type(family))
        put(NFTNL_SET_KEY_LEN, container.key.length(family))
        if container.key == [.inputInterface] {
            // NFTNL_UDATA_SET_KEYBYTEORDER: the machine's. Without this, nft(8) lists the numbers reversed.
            nftnl_set_set_data(set, UInt16(NFTNL_SET_USERDATA.rawValue), [0, 4] + UInt32(1).nativeBytes, 6)
        }
        // Without the size, the kernel grows its hash table while it loads the elements, which takes most of the time.
        if container.kind != .refilledSet, !container.elements.isEmpty {
            put(NFTNL_SET_DESC_SIZE, container.elements.count)
        }
        switch container.kind {
        case .set, .refilledSet: break
        case .dynamicSet:
            put(NFTNL_SET_FLAGS, NFT_SET_EVAL.rawValue)
            put(NFTNL_SET_DESC_SIZE, Self.dynamicLimit)
        case .expiringSet(let timeout):
            put(NFTNL_SET_FLAGS, NFT_SET_EVAL.rawValue | NFT_SET_TIMEOUT.rawValue)
            nftnl_set_set_u64(set, UInt16(NFTNL_SET_TIMEOUT.rawValue), UInt64(timeout.nanoseconds / 1_000_000))
        case .chainMap:
            put(NFTNL_SET_FLAGS, NFT_SET_MAP.rawValue)
            put(NFTNL_SET_DATA_TYPE, NFT_DATA_VERDICT.rawValue)
        case .endpointMap:
            let value: [Ruleset.Field] = [.destination, .port]
            put(NFTNL_SET_FLAGS, NFT_SET_MAP.rawValue)
            put(NFTNL_SET_DATA_TYPE, value.type(family))
            put(NFTNL_SET_DATA_LEN, value.length(family))
        }
        message(NFT_MSG_NEWSET, family) { nftnl_set_nlmsg_build_payload($0, set) }
    }

    private mutating func fill(_ container: Ruleset.Container, _ family: AddressFamily) throws(Errno) {
        for start in stride(from: 0, to: container.elements.count, by: Self.elementLimit) {
            try elements(
                NFT_MSG_NEWSETELEM, container.elements[start...].prefix(Self.elementLimit), of: container, family)
        }
    }

    private mutating func elements(
        _ type: nf_tables_msg_types, _ elements: ArraySlice<Ruleset.Container.Element>, of container: Ruleset.Container,
        _ family: AddressFamily
    ) throws(Errno) {
        let set = try makeSet(container.name)
        defer { nftnl_set_free(set) }
        for element in elements {
            let object = try allocated(nftnl_set_elem_alloc())
            nftnl_set_elem_set(object, UInt16(NFTNL_SET_ELEM_KEY), element.key, UInt32(element.key.count))
            if let chain = element.chain {
                nftnl_set_elem_set_u32(object, UInt16(NFTNL_SET_ELEM_VERDICT), UInt32(bitPattern: NFT_GOTO.rawValue))
                nftnl_set_elem_set_str(object, UInt16(NFTNL_SET_ELEM_CHAIN), chain)
            }
            if let value = element.endpoint.map({ $0.address.bytes + $0.portBytes }) {
                nftnl_set_elem_set(object, UInt16(NFTNL_SET_ELEM_DATA), value, UInt32(value.count))
            }
            nftnl_set_elem_add(set, object)
        }
        message(type, family) { nftnl_set_elems_nlmsg_build_payload($0, set) }
    }

    private func makeSet(_ name: String) throws(Errno) -> OpaquePointer {
        let set = try allocated(nftnl_set_alloc())
        nftnl_set_set_str(set, UInt16(NFTNL_SET_TABLE.rawValue), tableName)
        nftnl_set_set_str(set, UInt16(NFTNL_SET_NAME.rawValue), name)
        return set
    }

    private func allocated(_ object: OpaquePointer?) throws(Errno) -> OpaquePointer {
        guard let object else { throw Errno(ENOMEM, "encode nftables rules") }
        return object
    }

    private mutating func message(
        _ type: nf_tables_msg_types, _ family: AddressFamily, flags: Int32 = 0,
        payload: (UnsafeMutablePointer<nlmsghdr>?) -> Void
    ) {
        let isDeletion = type == NFT_MSG_DELTABLE || type == NFT_MSG_DELSETELEM
        append { buffer, sequence in
            let header = nftnl_nlmsg_build_hdr(
                buffer, UInt16(type.rawValue), UInt16(family.netfilterProtocol),
                UInt16(isDeletion ? 0 : NLM_F_CREATE | flags), sequence)
            payload(header)
            return header
        }
    }

    private mutating func append(_ build: (UnsafeMutablePointer<CChar>?, UInt32) -> UnsafeMutablePointer<nlmsghdr>?) {
        sequence += 1
        scratch.withUnsafeMutableBytes { [sequence] buffer in
            let header = build(buffer.baseAddress?.assumingMemoryBound(to: CChar.self), sequence)
            bytes += buffer.prefix(Int(header?.pointee.nlmsg_len ?? 0))
        }
    }
}
