import Model
import Reporting
import Wire

extension PortMapper {
    /// Removes the forwards that a stopped daemon has saved in `tables`, unless another host replies for their address.
    /// It blocks, and `tell` gets each success. Returns whether none remains.
    package static func removeSaved(
        in tables: [String: [String: [String]]], on networks: LocalNetworks, tell: (String) -> Void
    ) -> Bool {
        let entries = SavedForwards(table: tables[SavedForwards.key] ?? [:]).entries
        var failures: [Set<Entry.Method>: Int] = [:]
        for (address, previous) in Dictionary(grouping: entries, by: \.address).sorted(by: { $0.key < $1.key }) {
            let round = Round(node: "", address: address, isAnnounced: false, wanted: [], previous: previous)
            let index = networks.interfaceInSubnet(of: address)
            let link = GatewayLink(
                for: round, path: GatewayLink.Path(on: index, among: networks.addressesByInterface, to: address))
            guard link.claimAddress() else {
                tell("kept the port forwards to \(address), because another host answers for that address")
                continue
            }
            // A silent router takes seconds for each address, and the package's removal waits.
            let methods = Set(previous.flatMap(\.scope.methods))
            let isHopeless = failures[methods, default: 0] >= 2
            let result = isHopeless ? Round.Result(unremoved: previous) : round.run(over: link)
            if !result.isComplete { failures[methods, default: 0] += 1 }
            for forward in result.removed { tell(forward.removalText) }
            for entry in result.unremoved {
                let status = entry.closingStatus(in: nil)
                let cure = "the router has not confirmed its removal, and it does not expire: delete it on the router"
                Console.error("lbd: " + (entry.isPermanent ? "\(status.summary): \(cure)" : status.sentence))
            }
        }
        return failures.isEmpty
    }
}
