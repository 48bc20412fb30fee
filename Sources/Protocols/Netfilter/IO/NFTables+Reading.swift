internal import CNftnl
internal import Glibc
import System
import Wire

/// Questions about the rules. They do not wait, not even for another program's transaction.
extension NFTables {
    /// The largest datagram of a dump.
    private static let datagramBytes = 32_768
    /// How many of them are read: more than the largest set fills.
    private static let datagramLimit = 1_024

    /// Whether kube-proxy has rules for Services, in its mode nftables or with iptables-nft.
    package func hasKubeProxyRules(_ family: AddressFamily) throws(Errno) -> Bool {
        if try isInUse(chain: "services", table: "kube-proxy", family) { return true }
        return try isInUse(chain: "KUBE-SERVICES", table: "nat", family)
    }

    /// Whether the chain exists, and has a rule or is the target of one.
    package func isInUse(chain name: String, table: String, _ family: AddressFamily) throws(Errno) -> Bool {
        guard let chain = nftnl_chain_alloc() else { throw Errno(ENOMEM, "read nftables rules") }
        defer { nftnl_chain_free(chain) }
        nftnl_chain_set_str(chain, UInt16(NFTNL_CHAIN_TABLE.rawValue), table)
        nftnl_chain_set_str(chain, UInt16(NFTNL_CHAIN_NAME.rawValue), name)
        try query(NFT_MSG_GETCHAIN, family) {
            nftnl_chain_nlmsg_build_payload($0, chain)
        } read: {
            nftnl_chain_nlmsg_parse($0, chain)
        }
        return nftnl_chain_get_u32(chain, UInt16(NFTNL_CHAIN_USE.rawValue)) > 0
    }

    /// Whether there is a table of this name.
    func has(table name: String, _ family: AddressFamily) throws(Errno) -> Bool {
        guard let table = nftnl_table_alloc() else { throw Errno(ENOMEM, "read nftables rules") }
        defer { nftnl_table_free(table) }
        nftnl_table_set_str(table, UInt16(NFTNL_TABLE_NAME.rawValue), name)
        var isFound: Bool = false
        try query(NFT_MSG_GETTABLE, family) {
            nftnl_table_nlmsg_build_payload($0, table)
        } read: { _ in
            isFound = true
        }
        return isFound
    }

    /// The elements of a set of addresses; none if it does not exist.
    package func addresses(inSet name: String, table: String, _ family: AddressFamily) throws(Errno) -> [IPAddress] {
        guard let set = nftnl_set_alloc() else { throw Errno(ENOMEM, "read nftables rules") }
        defer { nftnl_set_free(set) }
        nftnl_set_set_str(set, UInt16(NFTNL_SET_TABLE.rawValue), table)
        nftnl_set_set_str(set, UInt16(NFTNL_SET_NAME.rawValue), name)
        try query(NFT_MSG_GETSETELEM, family, flags: NLM_F_ROOT | NLM_F_MATCH) {
            nftnl_set_elems_nlmsg_build_payload($0, set)
        } read: {
            nftnl_set_elems_nlmsg_parse($0, set)
        }
        guard let elements = nftnl_set_elems_iter_create(set) else { throw Errno(ENOMEM, "read nftables rules") }
        defer { nftnl_set_elems_iter_destroy(elements) }
        var addresses: [IPAddress] = []
        while let element = nftnl_set_elems_iter_next(elements) {
            var length: UInt32 = 0
            let key = nftnl_set_elem_get(element, UInt16(NFTNL_SET_ELEM_KEY), &length)
            guard Int(length) == family.bitWidth / 8 else { continue }
            let bytes = UnsafeRawBufferPointer(start: key, count: Int(length))
            addresses.append(IPAddress(family, rawValue: bytes.reduce(0) { $0 << 8 | UInt128($1) }))
        }
        return addresses
    }

    /// Sends a request, and has each message of the answer read. An object that does not exist has no message.
    private func query(
        _ type: nf_tables_msg_types, _ family: AddressFamily, flags: Int32 = 0,
        payload: (UnsafeMutablePointer<nlmsghdr>?) -> Void, read: (UnsafePointer<nlmsghdr>) -> Void
    ) throws(Errno) {
        // Not cleared: most answers fill a hundredth of it, and several are read every other second.
        var buffer = [UInt8](unsafeUninitializedCapacity: Self.datagramBytes) { $1 = Self.datagramBytes }
        let length = buffer.withUnsafeMutableBytes { bytes in
            let header = nftnl_nlmsg_build_hdr(
                bytes.baseAddress?.assumingMemoryBound(to: CChar.self), UInt16(type.rawValue),
                UInt16(family.netfilterProtocol), UInt16(flags), 0)
            payload(header)
            return Int(header?.pointee.nlmsg_len ?? 0)
        }
        try socket.send(Array(buffer[..<length]))
        var code: Int32 = 0
        for _ in 0..<Self.datagramLimit {
            guard let reception = try socket.receive(into: &buffer) else { break }
            guard reception.senderPortID == 0 else { continue }
            buffer.withUnsafeBytes { bytes in
                let headerBytes = MemoryLayout<nlmsghdr>.size
                var rest = bytes.prefix(reception.count)
                while rest.count >= headerBytes + 4, let start = bytes.baseAddress?.advanced(by: rest.startIndex) {
                    let header = start.assumingMemoryBound(to: nlmsghdr.self)
                    let (length, type) = (Int(header.pointee.nlmsg_len), Int32(header.pointee.nlmsg_type))
                    guard (headerBytes + 4...rest.count).contains(length) else { return }
                    if type == NLMSG_ERROR { code = 0 &- start.load(fromByteOffset: headerBytes, as: Int32.self) }
                    if type >= NLMSG_MIN_TYPE { read(header) }
                    rest = rest.dropFirst((length + 3) & ~3)
                }
            }
        }
        guard code == 0 || code == ENOENT else { throw Errno(code, "read nftables rules") }
    }
}
