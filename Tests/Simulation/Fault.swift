/// What goes wrong with a node, or between nodes.
enum Fault: CaseIterable {
    case freeze
    case freezeBriefly
    /// As a write to a slow SD card would, if the loop waited for it.
    case stall
    case crash
    case crashWithoutState
    case stop
    case restart
    /// The API server is out of reach.
    case cutOff
    case cutOffAll
    case drop
    case unplug
    /// Nothing gets from one node to another; the way back stays.
    case cutOneWay
    /// A firewall blocks a node's gossip port. Heartbeats sent as gossip messages are blocked too; multicast ones are
    /// not.
    case cutGossip
    /// The switch drops a node's broadcasts, or the frames for that node.
    case cutLAN
    case isolate
    case split
    /// Heavy packet loss for all nodes.
    case storm

    /// Those that leave the host and the network as they are.
    static let ofDaemons: [Fault] = [.freeze, .freezeBriefly, .stall, .crash, .crashWithoutState, .stop, .restart]

    /// Whether it is between a daemon and the API server.
    var isOfTheAPI: Bool {
        switch self {
        case .cutOff, .cutOffAll, .drop: true
        default: false
        }
    }
}
