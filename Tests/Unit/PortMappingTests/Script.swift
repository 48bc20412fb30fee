import KubeWatch
import Wire

@testable import PortMapping

let four = IPAddress(.ipv4, rawValue: 0xC0A8_0280)  // 192.168.2.128
let six = IPAddress(.ipv6, rawValue: 0x2001_0DB8 << 96 | 0x80)  // 2001:db8::80
let external = IPAddress(.ipv4, rawValue: 0xCB00_7107)  // 203.0.113.7

func forward(_ outer: UInt16 = 8443, _ transport: Forward.Transport = .tcp, to address: IPAddress = four) -> Forward {
    Forward(
        service: "default/web", uid: "uid", transport: transport, externalPort: outer,
        target: SocketAddress(address, port: 443))
}

func source(_ text: String, name: String = "web", at addresses: [IPAddress] = [four]) -> Wishes.Source {
    let service = Service(
        metadata: ObjectMeta(key: ObjectKey(namespace: "default", name: name), uid: "uid"),
        annotations: [Service.forwardAnnotation: text], ports: [.init(.tcp, 443), .init(.udp, 51820), .init(.sctp, 9)])
    return Wishes.Source(service: service, addresses: addresses)
}

func hex(_ text: String) -> [UInt8] {
    let digits = text.compactMap(\.hexDigitValue)
    return stride(from: 0, to: digits.count, by: 2).map { UInt8(digits[$0] * 16 + digits[$0 + 1]) }
}

/// A router that gives these replies in turn, and is silent afterwards.
final class Script: Link {
    let source: IPAddress
    var datagrams: [[UInt8]]
    var documents: [String]
    var sent: [[UInt8]] = []
    var posted: [(location: Location, action: String, body: String)] = []

    init(_ datagrams: String..., documents: [String] = [], source: IPAddress = four) {
        (self.datagrams, self.documents, self.source) = (datagrams.map(hex), documents, source)
    }

    var actions: [String] { posted.map { String($0.action.split(separator: "#")[1]) } }

    func exchange<Reply>(_ request: [UInt8], decode: ([UInt8]) -> Reply?) throws(Refusal) -> Reply {
        sent.append(request)
        guard !datagrams.isEmpty, let reply = decode(datagrams.removeFirst()) else { throw .silent }
        return reply
    }

    func search() throws(Refusal) -> Location { Location(port: 5000, path: "/igd/root.xml") }

    func fetch(_ location: Location, soap: (action: String, body: String)?) throws(Refusal) -> [UInt8] {
        if let soap { posted.append((location, soap.action, soap.body)) }
        guard !documents.isEmpty else { throw .silent }
        return Array(documents.removeFirst().utf8)
    }

    func run(_ wanted: Forward..., previous: [Entry] = []) -> Round.Result {
        let scope = Entry.Scope(methods: Entry.Method.allCases, isPermanent: true)
        let recorded = Dictionary(uniqueKeysWithValues: wanted.map { ($0, scope) })
        return Round(node: "a", address: source, wanted: wanted, previous: previous, recorded: recorded).run(over: self)
    }
}
