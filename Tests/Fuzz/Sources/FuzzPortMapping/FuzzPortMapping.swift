import KubeWatch
import Wire

@testable import PortMapping

/// A router that replies with the parts of the input, which are separated by a byte that UTF-8 lacks.
private final class InputLink: Link {
    let source: IPAddress
    private var replies: ArraySlice<ArraySlice<UInt8>>

    init(_ bytes: [UInt8], source: IPAddress) {
        self.source = source
        replies = bytes.split(separator: 0xF8)[...]
    }

    func exchange<Reply>(_ request: [UInt8], decode: ([UInt8]) -> Reply?) throws(Refusal) -> Reply {
        guard let bytes = replies.popFirst(), let reply = decode(Array(bytes)) else { throw .silent }
        return reply
    }

    func search() throws(Refusal) -> Location { try exchange([], decode: SSDP.location) }

    func fetch(_ location: Location, soap: (action: String, body: String)?) throws(Refusal) -> [UInt8] {
        precondition(location.path.hasPrefix("/") && location.path.utf8.allSatisfy { $0 > 0x20 }, "may name a host")
        return try exchange([]) { $0 }
    }
}

/// What libFuzzer calls with each input: the Lease `lbd-forwards`, an annotation, and a router's replies in each
/// protocol.
@_cdecl("LLVMFuzzerTestOneInput")
public func test(_ start: UnsafePointer<UInt8>?, _ count: Int) -> CInt {
    let bytes = Array(UnsafeBufferPointer(start: start, count: count))
    let text = String(decoding: bytes, as: UTF8.self)
    let entries = Entry.decode(text)
    precondition(Entry.decode(Entry.encode(entries)).count == entries.count, "entries are lost")
    _ = Entry.forwardedPorts(
        in: Lease(metadata: ObjectMeta(key: ObjectKey(namespace: "a", name: "b")), addresses: text))

    let addresses = ["192.168.2.128", "2001:db8::80"].compactMap { IPAddress($0) }
    let service = Service(
        metadata: ObjectMeta(key: ObjectKey(namespace: "a", name: "b")), annotations: [Service.forwardAnnotation: text],
        ports: [.init(.tcp, 443)])
    for forward in Wishes([.init(service: service, addresses: addresses)], entries: entries).forwards {
        precondition(forward.target.port == 443 && forward.transport == .tcp, "not a port of the Service")
    }

    for address in addresses {
        let target = SocketAddress(address, port: 443)
        let forward = Forward(service: "a/b", uid: "uid", transport: .tcp, externalPort: 443, target: target)
        for method in Entry.Method.allCases {
            for wanted in [[forward], []] {
                let previous = [Entry(forward: forward, node: "a", method: method)]
                let recorded = [forward: Entry.Scope(methods: Entry.Method.allCases, isPermanent: true)]
                let result = Round(node: "a", address: address, wanted: wanted, previous: previous, recorded: recorded)
                    .run(over: InputLink(bytes, source: address))
                precondition(result.wanted.count + result.removed.count + result.unremoved.count == 1, "one is lost")
                precondition(Entry.encode(result.wanted).utf8.count < 600, "too long for the Lease")
            }
        }
    }
    return 0
}
