import Allocation
import Wire

@testable import Balancer
@testable import Layer2
@testable import Membership

/// Questions that one part answers with the help of those before it.
extension LoadBalancer {
    var ownAttributes: NodeAttributes { layer2.ownAttributes(state, nodes, allocation) }
    var problems: [String] { StatusLine.listProblems(state, api, nodes, allocation, layer2, bgp) }
    var duplicateNameProblem: String? { nodes.duplicateNameProblem(state) }

    func owner(of address: IPAddress) -> String? { reporter.layer2Owner(of: address) }

    func candidates(for address: IPAddress) -> Candidates? { layer2.candidates(for: address, state, nodes, allocation) }
}
