/// The name of `LoadBalancer` up to 0.6.
@available(*, deprecated, renamed: "LoadBalancer") public typealias Instance = LoadBalancer
/// The name of `BGPDirective` up to 0.6.
@available(*, deprecated, renamed: "BGPDirective") public typealias Speaking = BGPDirective
