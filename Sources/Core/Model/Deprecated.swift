/// The name of `PoolsProblem` up to 0.6.
@available(*, deprecated, renamed: "PoolsProblem") public typealias PoolsMistake = PoolsProblem

extension Overview {
    /// The name of `ShareNode` up to 0.6.
    @available(*, deprecated, renamed: "ShareNode") public typealias Carrier = ShareNode
}
