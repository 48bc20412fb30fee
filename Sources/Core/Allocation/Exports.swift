// Nearly every file here needs the turn, the observed state or the model.
@_exported public import ClusterState
