public import DHCP
public import Heartbeat
public import KubeWatch
public import SWIM
public import Wire

/// What the Balancer asks of its Shell, to be carried out in order.
public enum Directive: Hashable, Sendable {
    /// Send this write to the API server now, and only once; report its outcome by `Event.wrote`.
    case write(WriteID, Write)
    /// Create this Secret, the gossip's key, from random bytes; report the outcome by `Event.wrote` too.
    case createSecret(WriteID, ObjectKey)
    /// Close all connections to the API server before another byte leaves on them: what was decided earlier must not
    /// take effect now. Writes under way end as `unanswered`; lists and watches start anew.
    case dropConnections(reason: String)
    /// Send `Event.timer` at this instant; replaces the instant asked for before.
    case wake(at: Instant)
    /// Hand this to the gossip.
    case gossip(SWIM.Event)
    /// True: close the gossip's port, as if no daemon ran here, because another host uses this node's name. False: take
    /// part again.
    case withdraw(Bool)
    /// Hand this to the heartbeat.
    case heartbeat(Heartbeat.Event)
    /// Send these bytes to other daemons by the gossip's port; they arrive there as `Event.posted`.
    case post([UInt8], to: Audience)
    /// From now on send heartbeats on the interfaces with these indices, ascending: this node announces there.
    case beat(on: [UInt32])
    /// Do this on this node's interfaces.
    case network(NetworkDirective)
    /// Make the open connections of these addresses lead through this node; report by `FeatureReport.handover`.
    case fetchConnections(HandoverRequest)
    /// Hand this to the DHCP client.
    case dhcp(DHCP.Client.Event)
    /// Hand this to BGP.
    case speak(BGPDirective)
    /// Put the text of this source, which is now active, into `pools.yaml`.
    case mirror(PoolsSource)
    /// Write a line to the journal.
    case record(Record)
    /// Addresses have got another owner, on this node or elsewhere.
    case moved(Move)
    /// What `systemctl status` shows.
    case status(String)
    /// Keep this in the state folder.
    case save(Saved)
    /// Leave this to the next daemon on this node; `exit` comes next.
    case bequeath(RestartHandover)
    /// The handover is done, or was not needed: end the process with status 0.
    case exit
}
