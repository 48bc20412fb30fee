import KubeWatch
import Model
import Wire

/// All that a `NameTable` is made of. Another thread makes it, since a thousand names would delay the heartbeats.
struct Assignment: Hashable, Sendable {
    struct Result: Sendable {
        var table: NameTable
        /// The table's reservations, as the Lease has them.
        var text: String
        var confirmedAt: Instant?
    }

    var services: ServedServices
    var routes: WebRoutes
    var nodes: [String]
    var reservations: Reservations
    var heard: [String: Reservations.Device]
    var today: Int
    /// When these objects were last known to be current.
    var confirmedAt: Instant?

    func run() -> Result {
        let table = NameTable(
            services: services, routes: routes.resolved(among: services), nodes: nodes, reservations: reservations,
            heard: heard,
            today: today)
        return Result(table: table, text: table.reservations.text, confirmedAt: confirmedAt)
    }
}
