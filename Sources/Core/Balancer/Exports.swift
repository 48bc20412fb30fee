// The directives, the saved state and the model's values are part of this module's interface.
@_exported public import ClusterState
