/// What one member says about another: the fields that a `Suspect` and a `Dead` have in common.
protocol Claim {
    var incarnation: UInt32 { get set }
    var node: String { get set }
    var from: String { get set }

    init(incarnation: UInt32, node: String, from: String)
}

extension Suspect: Claim {}
extension Dead: Claim {}

extension Claim {
    /// Reads the structure that follows the type.
    init(from reader: inout MessagePackReader) throws(SWIMError) {
        self.init(incarnation: 0, node: "", from: "")
        for _ in 0..<(try reader.readFieldCount()) {
            switch try reader.readKey() {
            case "Incarnation": incarnation = try reader.readInteger("Incarnation")
            case "Node": node = try reader.readString("Node")
            case "From": from = try reader.readString("From")
            default: try reader.skip()
            }
        }
        guard !node.isEmpty else { throw .invalid(field: "Node") }
    }

    /// Writes the structure that follows the type.
    func write(to writer: inout MessagePackWriter) {
        writer.write(fieldCount: 3)
        writer.write("From", from)
        writer.write("Incarnation", UInt64(incarnation))
        writer.write("Node", node)
    }
}
