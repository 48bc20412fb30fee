import XMLReader

/// A service of a UPnP device: UPnP Device Architecture, sections 2 and 3.
struct SOAPService {
    typealias Arguments = [(name: String, value: String)]

    /// The reply to an action.
    enum Reply: Equatable {
        case done(Element)
        case fault(Int)
    }

    private static let limit = 4

    private let link: any Link
    private let type: String
    private let control: Location

    /// The gateway's services that have one of these types, such as `WANIPConnection:1`.
    static func find(_ types: [String], over link: any Link) throws(Refusal) -> [SOAPService] {
        let location = try link.search()
        guard let root = Element(document: try link.fetch(location, soap: nil)) else {
            throw .other("a malformed UPnP description")
        }
        let base = root["URLBase"].flatMap { Location($0) } ?? location
        let found = types.map { "urn:schemas-upnp-org:service:\($0)" }.flatMap { type in
            root.all("service").filter { $0["serviceType"] == type }
                .compactMap { Location($0["controlURL"] ?? "", base: base) }
                .map { SOAPService(link: link, type: type, control: $0) }
        }
        return Array(found.prefix(limit))
    }

    func call(_ action: String, _ arguments: Arguments = []) throws(Refusal) -> Reply {
        let body = """
            <?xml version="1.0"?><s:Envelope xmlns:s="http://schemas.xmlsoap.org/soap/envelope/" \
            s:encodingStyle="http://schemas.xmlsoap.org/soap/encoding/"><s:Body><u:\(action) xmlns:u="\(type)">\
            \(arguments.map { "<\($0)>\($1.filter { !"<>&".contains($0) })</\($0)>" }.joined())\
            </u:\(action)></s:Body></s:Envelope>
            """
        let root = Element(document: try link.fetch(control, soap: ("\(type)#\(action)", body)))
        if let response = root?.all("\(action)Response").first { return .done(response) }
        guard let code = Int(root?["errorCode"] ?? "") else { throw .other("a malformed UPnP message") }
        return .fault(code)
    }
}

extension SOAPService.Reply {
    /// The action's results; a fault is thrown.
    @discardableResult func results() throws(Refusal) -> Element {
        switch self {
        case .done(let results): return results
        // Action not authorized, InboundPinholeNotAllowed.
        case .fault(606), .fault(703): throw .forbidden
        // ConflictInMappingEntry, ConflictWithOtherMechanisms.
        case .fault(718), .fault(729): throw .unavailable
        case .fault(let code): throw .other("UPnP error \(code)")
        }
    }
}
