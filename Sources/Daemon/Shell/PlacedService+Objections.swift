import Balancer
import Config
import Model

extension PlacedService {
    /// The Balancer's objections, for `lbd check`: only the Shell may import it.
    package func requestProblems(with pools: Pools) -> [String] { service.requestProblems(with: pools) }
}
