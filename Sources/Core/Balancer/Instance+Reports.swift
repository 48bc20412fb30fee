import Heartbeat
import SWIM

/// What follows from the reports of the gossip and of the beats: for the nodes, for the registers, and for whether this
/// node is cut off.
extension Instance {
    /// Notes what the gossip has learnt.
    mutating func hear(_ report: SWIM.Report, in turn: inout Turn) {
        switch report {
        case .changed(let member) where member.name == settings.nodeName && !settings.hasCluster:
            nodes.namesake.ownAddress = member.address.address
            return
        // The journal has it already.
        case .nameTaken(by: let other) where nodes.namesake.isOld(other.address, at: turn.now):
            return hearNamesake(at: other.address, in: &turn)
        default:
            break
        }
        if !mutations.contains(.trustsLeasesAlone) || report == .hasLeft { nodes.gossip.hear(report, in: &turn) }
        switch report {
        // This may have come by TCP, and says nothing of nodes whose datagrams do not arrive.
        case .changed(let member) where member.name != settings.nodeName && member.status == .alive:
            conclude(nodes.isolation.hearSomebody(at: turn.now), in: &turn)
        case .merged(let state, isJoin: _):
            merge(state: state, in: &turn)
            conclude(nodes.isolation.hearSomebody(at: turn.now), in: &turn)
        case .late(by: let duration):
            noticeAbsence(of: duration, in: &turn)
            loseOthersIfSilent(in: &turn)
        case .nameTaken(by: let address):
            hearNamesake(at: address.address, in: &turn)
            loseOthersIfSilent(in: &turn)
        case .changed, .forgotten, .told, .stretched, .answeredByStreamAlone, .heard, .hasLeft:
            loseOthersIfSilent(in: &turn)
        }
        turn.markNodes()
    }

    /// Notes what the beats on the network show.
    mutating func hear(_ report: Heartbeat.Report, in turn: inout Turn) {
        let before = nodes.gossip
        if !mutations.contains(.trustsLeasesAlone) { nodes.gossip.hear(report, in: &turn) }
        turn.markNodes()
        recordSilence(report, after: before, in: &turn)
        switch report {
        case .overdue(let name):
            judgeHosts(in: &turn)
            nodes.hosts.suspect(name, at: turn.now)
        case .silent:
            loseOthersIfSilent(in: &turn)
            nodes.isolation.losePeer()
        case .heard, .alone(false): hearSomebody(in: &turn)
        case .alone(true): loseOthers(in: &turn)
        case .differs(let name):
            if nodes.hosts.states[name]?.reachability == .unreachable { ownership.concede(to: name, in: &turn) }
            ownership.exchange.ask(name, question: ownership.synchronization.question, in: &turn)
        case .late(by: let duration): noticeAbsence(of: duration, in: &turn)
        // The only owner would otherwise wait for the gossip, which takes longer than the grace time.
        case .lost:
            if nodes.gossip.heardCount == 0 { loseOthers(in: &turn) }
            nodes.isolation.losePeer()
        case .answering, .steady, .replaced: break
        }
    }

    /// Reports that an owner's heartbeats have stopped or are back, unless `recordStalls` does.
    private mutating func recordSilence(_ report: Heartbeat.Report, after before: Gossip, in turn: inout Turn) {
        switch report {
        case .silent(let name, for: let silence) where before.isHeard(name):
            judgeHosts(in: &turn)
            guard nodes.hosts.stalledOwners[name] == nil else { return }
            let state = nodes.hosts.states[name]?.reachability == .reachable ? "has a silent lbd" : "is unreachable"
            turn.record(
                .warning, .nodeSilent,
                "node \"\(name)\" \(state): it was announcing addresses, and no node has received its "
                    + "heartbeat for \(silence.nanoseconds / 1_000_000) ms",
                node: name)
        case .heard(let name) where before.silence(of: name, at: turn.now) != nil:
            guard nodes.hosts.stalledOwners[name] == nil else { return }
            turn.record(.notice, .nodeHeard, "node \"\(name)\" is reachable again", node: name)
        default:
            break
        }
    }
}
