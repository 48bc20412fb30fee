import Heartbeat
import SWIM

@testable import Balancer

/// What is wrong with the daemons, on purpose: to see whether the simulation finds it.
struct Mutations {
    var balancer: Balancer.Mutation = []
    var gossip: SWIM.Mutation = []
    var beats: Heartbeat.Mutation = []
    var beatTiming = Heartbeat.Timing()
    var installsNoTable = false
    var losesHandovers = false

    static let nothing = Mutations()
}
