import Heartbeat
import Model
import SWIM

/// What is wrong with the daemons, on purpose: to see whether the simulation finds it.
struct Mutations {
    var balancer: Model.Mutation = []
    var gossip: SWIM.Mutation = []
    var heartbeats: Heartbeat.Mutation = []
    var heartbeatTiming = Heartbeat.Timing()
    var installsNoTable = false
    var forgetsDroppedEndpoints = false
    var losesHandovers = false
    var keepsLeftovers = false
    var keepsRedirects = false
    var hidesForwards = false
    var trustsServiceWatch = false
    var hidesFailedPods = false
    var endsWithItsCause = false
    var hidesMaintenance = false

    static let nothing = Mutations()
}
