/// The kinds of lines in the journal that the Shell and the features write and a user can act on. The raw value is the
/// line's MESSAGE_ID, as in the Balancer's `Record.MessageID`, and its key in the message catalogue.
package enum MessageID: String, CaseIterable {
    /// lbd.yaml has an error.
    case settingsRefused = "5b1c1d0f0e7f4f7d9f5f2a6f0d0a4c81"
    /// lbd.yaml has changed in a way that takes effect only at the next start.
    case settingsNeedRestart = "5b1c1d0f0e7f4f7d9f5f2a6f0d0a4c82"
    /// The kubeconfig is missing or has an error.
    case kubeconfigUnusable = "5b1c1d0f0e7f4f7d9f5f2a6f0d0a4c83"
    /// pools.yaml cannot be read, watched or written.
    case poolsFileUnusable = "5b1c1d0f0e7f4f7d9f5f2a6f0d0a4c84"
    /// Somebody edited pools.yaml while it mirrors the ConfigMap.
    case poolsFilePutBack = "5b1c1d0f0e7f4f7d9f5f2a6f0d0a4c85"
    /// The state folder cannot be written.
    case stateNotKept = "5b1c1d0f0e7f4f7d9f5f2a6f0d0a4c86"
    /// An interface cannot be used to announce addresses.
    case cannotAnswer = "5b1c1d0f0e7f4f7d9f5f2a6f0d0a4c87"
    /// The socket for `lbd status` cannot be made.
    case statusUnavailable = "5b1c1d0f0e7f4f7d9f5f2a6f0d0a4c88"
    /// A reported problem is solved.
    case problemSolved = "5b1c1d0f0e7f4f7d9f5f2a6f0d0a4c89"
    /// A part of the daemon makes no progress.
    case noProgress = "5b1c1d0f0e7f4f7d9f5f2a6f0d0a4c8a"
    /// The daemon cannot start.
    case cannotStart = "5b1c1d0f0e7f4f7d9f5f2a6f0d0a4c8b"
    /// The secret of the gossip is not known, or cannot be used.
    case gossipSecretUnusable = "5b1c1d0f0e7f4f7d9f5f2a6f0d0a4c8c"
    /// The port of the gossip cannot be opened.
    case gossipPortUnusable = "5b1c1d0f0e7f4f7d9f5f2a6f0d0a4c8d"
    /// The gossip of another host cannot be decrypted.
    case gossipUnreadable = "5b1c1d0f0e7f4f7d9f5f2a6f0d0a4c8e"
    /// A port of BFD cannot be opened.
    case bfdPortUnusable = "5b1c1d0f0e7f4f7d9f5f2a6f0d0a4c90"
    /// The port that routers connect to cannot be opened.
    case bgpPortUnusable = "5b1c1d0f0e7f4f7d9f5f2a6f0d0a4c91"
    /// An address that the node announces cannot be put on an interface.
    case cannotPlace = "5b1c1d0f0e7f4f7d9f5f2a6f0d0a4c92"
    /// If the daemon dies, the kernel goes on replying for the addresses that it placed.
    case placedAnswers = "5b1c1d0f0e7f4f7d9f5f2a6f0d0a4c93"
    /// The port of the page and the metrics cannot be opened.
    case webPortUnusable = "5b1c1d0f0e7f4f7d9f5f2a6f0d0a4c95"
    /// No question can be sent to the network's DHCP server.
    case serversUnasked = "5b1c1d0f0e7f4f7d9f5f2a6f0d0a4c96"
    /// The Secret with a router's password cannot be read.
    case peerPasswordMissing = "5b1c1d0f0e7f4f7d9f5f2a6f0d0a4c94"
    /// Another host has a name in `.local` that a Service would get.
    case localNameTaken = "5b1c1d0f0e7f4f7d9f5f2a6f0d0a4ca0"
    /// This node keeps traffic away from the pods of a failed node.
    case bypassBegun = "5b1c1d0f0e7f4f7d9f5f2a6f0d0a4ca2"
    /// It does not any more.
    case bypassEnded = "5b1c1d0f0e7f4f7d9f5f2a6f0d0a4ca3"
    /// Connections to the pods of an unreachable node were reset.
    case connectionsReset = "5b1c1d0f0e7f4f7d9f5f2a6f0d0a4ca4"
    /// The kernel refuses the bypass, or a Service cannot be bypassed.
    case cannotBypass = "5b1c1d0f0e7f4f7d9f5f2a6f0d0a4ca5"
    /// This node has taken over the open connections of addresses.
    case connectionsMoved = "5b1c1d0f0e7f4f7d9f5f2a6f0d0a4ca8"
    /// Open connections cannot go along with an address.
    case cannotMoveConnections = "5b1c1d0f0e7f4f7d9f5f2a6f0d0a4ca9"
    /// Clients' packets get no replies through this node, for a reason that moves no address.
    case clientsUnanswered = "5b1c1d0f0e7f4f7d9f5f2a6f0d0a4cd8"
    /// The kernel refuses the rules that make addresses answer ping.
    case cannotAnswerPing = "5b1c1d0f0e7f4f7d9f5f2a6f0d0a4cb0"
    /// The router forwards a port from the Internet.
    case portForwarded = "5b1c1d0f0e7f4f7d9f5f2a6f0d0a4cc0"
    /// It does not any more.
    case portForwardRemoved = "5b1c1d0f0e7f4f7d9f5f2a6f0d0a4cc1"
    /// A port forward cannot be added or removed.
    case portForwardFailed = "5b1c1d0f0e7f4f7d9f5f2a6f0d0a4cc2"
    /// An unreachable node was tainted.
    case taintAdded = "5b1c1d0f0e7f4f7d9f5f2a6f0d0a4ce0"
    /// The taint was removed from a node.
    case taintRemoved = "5b1c1d0f0e7f4f7d9f5f2a6f0d0a4ce1"
    /// A pod was evicted from an unreachable node.
    case podEvicted = "5b1c1d0f0e7f4f7d9f5f2a6f0d0a4ce2"
    /// A pod stays on an unreachable node.
    case podStays = "5b1c1d0f0e7f4f7d9f5f2a6f0d0a4ce3"
    /// A request for rescheduling has failed.
    case cannotReschedule = "5b1c1d0f0e7f4f7d9f5f2a6f0d0a4ce4"
    /// The replacement of an evicted pod cannot get its image, and lbd has given up.
    case replacementFailed = "5b1c1d0f0e7f4f7d9f5f2a6f0d0a4ce7"
    /// A node has failed.
    case incidentBegun = "5b1c1d0f0e7f4f7d9f5f2a6f0d0a4ce8"
    /// An incident is over.
    case incidentEnded = "5b1c1d0f0e7f4f7d9f5f2a6f0d0a4ce9"
    /// A notification cannot be sent.
    case cannotNotify = "5b1c1d0f0e7f4f7d9f5f2a6f0d0a4cea"
    /// This node has sent a notification.
    case notified = "5b1c1d0f0e7f4f7d9f5f2a6f0d0a4ceb"
    /// An interface that lbd uses has lost its link.
    case linkLost = "5b1c1d0f0e7f4f7d9f5f2a6f0d0a4ce6"
}
