internal import Wire

/// The fields of a member on the wire, in an `Alive` and in a `PushPull.NodeState`. The first calls the name `Node`;
/// the second calls it `Name`, and also has a `State`.
struct MemberFields {
    /// The raw value of a `Member.Status`; not checked yet.
    private(set) var state: UInt8 = 0

    private var name = ""
    private var incarnation: UInt32 = 0
    private var address: ArraySlice<UInt8> = []
    private var port: UInt16 = 0
    private var metadata: ArraySlice<UInt8> = []
    private var versions: ArraySlice<UInt8> = []

    init(from reader: inout MessagePackReader) throws(SWIMError) {
        for _ in 0..<(try reader.readFieldCount()) {
            switch try reader.readKey() {
            case "Incarnation": incarnation = try reader.readInteger("Incarnation")
            case "Node", "Name": name = try reader.readString("Node")
            case "Addr": address = try reader.readBytes()
            case "Port": port = try reader.readInteger("Port")
            case "Meta": metadata = try reader.readBytes()
            case "Vsn": versions = try reader.readBytes()
            case "State": state = try reader.readInteger("State")
            default: try reader.skip()
            }
        }
    }

    /// Checks the fields and returns them as an `Alive`.
    func alive() throws(SWIMError) -> Alive {
        guard !name.isEmpty else { throw .invalid(field: "Node") }
        guard let address = SocketAddress(addressBytes: address, port: port) else { throw .invalid(field: "Addr") }
        guard metadata.count <= Limit.metadataBytes else { throw .invalid(field: "Meta") }
        guard let versions = Versions(bytes: versions) else { throw .invalid(field: "Vsn") }
        return Alive(
            incarnation: incarnation, node: name, address: address, metadata: Array(metadata), versions: versions)
    }
}
