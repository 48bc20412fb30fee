import Reporting

/// What the other nodes' reports change. Nodes that see the same failure agree on its id and its start, also if one of
/// them was off when it began.
extension IncidentTracker {
    /// This node's incidents for the others. `down` are the names of the apps that are down now.
    func reportEntries(down: Set<String>, at now: Int) -> [IncidentReport.Entry] {
        // What does not fit into a datagram is left out.
        let ranked: [OpenIncident] = [open[Incident.bootID]].compactMap { $0 } + sorted.filter { !$0.incident.isBoot }
        return ranked.prefix(IncidentReport.entryLimit).map { each in
            let incident: Incident = each.incident
            return IncidentReport.Entry(
                id: incident.id, kind: incident.kind, rank: each.rank,
                graceSeconds: UInt16(clamping: each.progress.graceSeconds),
                isStartUnknown: incident.startUnknown == true, startAgeSeconds: UInt32(clamping: now - incident.start),
                causeEndAgeSeconds: incident.causeEnd.map { UInt32(clamping: now - $0) },
                apps: each.progress.members.intersection(down).map(IncidentReport.key(app:)).sorted(),
                recoveredApps: each.affected.filter { !each.progress.members.contains($0) }
                    .map(IncidentReport.key(app:)))
        }
    }

    /// Drops what the sender of a report disproves by having kept running.
    mutating func dropIncidentsDisprovedByPeers(from situation: Situation) {
        for report in situation.newReports {
            let (ids, sendersID) = (Set(report.entries.map(\.id)), Fault.incident(ofNode: report.sender))
            if ids.contains(Incident.bootID) { bootedPeers.insert(report.sender) }
            if !bootedPeers.contains(report.sender), open[Incident.bootID]?.incident.isNotable == false {
                open[Incident.bootID] = nil
            }
            // It was neither off nor cut off, so this node was.
            if let process = open[sendersID]?.progress.doubtedProcess, !ids.contains(sendersID),
                situation.hosts[report.sender]?.process == process
            {
                open[sendersID] = nil
            }
        }
    }

    /// Moves each app into the incident that another node has for it, if that one takes precedence.
    mutating func adoptPeerIncidents(from situation: Situation, apps: [String: Inventory.Entry], at now: Int) {
        guard !situation.newReports.isEmpty else { return }
        let names = Dictionary<UInt32, String>(apps.keys.map { (IncidentReport.key(app: $0), $0) }) { min($0, $1) }
        var memberships: [String: String] = memberships
        let wasCutOff: Bool = open[Fault.incident(ofNode: situation.nodeName)]?.incident.kind == Incident.isolated
        for entry in situation.newReports.flatMap(\.entries) where entry.id != Incident.bootID {
            // After the switch has returned, the others seem unreachable for a moment. That is no part of their outage.
            if wasCutOff, entry.kind == Incident.isolated { continue }
            for name in entry.apps.compactMap({ names[$0] }) {
                guard let id = memberships[name], id != entry.id, let own = open[id],
                    Self.precedence(of: entry.id, entry.rank) < Self.precedence(of: id, own.rank)
                else { continue }
                if open[entry.id] == nil { open[entry.id] = OpenIncident(entry, at: now) }
                move(name, from: id, to: entry.id, at: now)
                memberships[name] = entry.id
            }
            open[entry.id]?.merge(entry, at: now)
            if entry.rank == .notable { addRecoveredApps(entry.recoveredApps.compactMap { names[$0] }, to: entry.id) }
        }
    }

    /// Completes an incident that has ended. A node that was off may never have seen its apps down, and may still be
    /// the one that notifies of the end.
    private mutating func addRecoveredApps(_ names: [String], to id: String) {
        guard open[id]?.isSettling == true else { return }
        for name in names where !open.values.contains(where: { $0.affected.contains(name) }) {
            open[id]?.affected.append(name)
            // Its texts are written when it begins to settle.
            open[id]?.progress.quietSeconds = 0
        }
    }

    /// Of two incidents of one app, that with the lower value stays.
    private static func precedence(of id: String, _ rank: IncidentReport.Rank) -> (Int, Int, String) {
        (-Int(rank.rawValue), Fault.node(ofIncident: id) == nil ? 1 : 0, id)
    }
}

extension OpenIncident {
    fileprivate var rank: IncidentReport.Rank {
        switch progress.suppression {
        case .maintenance: .maintenance
        case nil: incident.isNotable ? .notable : .young
        default: .starting
        }
    }

    /// An incident that only another node has seen begin.
    fileprivate init(_ entry: IncidentReport.Entry, at now: Int) {
        self.init(id: entry.id, at: now)
        incident.kind = entry.kind
        if cause != nil { incident.causeEnd = entry.causeEndAgeSeconds.map { max(0, now - Int($0)) } }
        suppress(as: .starting, forSeconds: Int(entry.graceSeconds))
    }

    /// Takes over what another node knows better about the same incident.
    fileprivate mutating func merge(_ entry: IncidentReport.Entry, at now: Int) {
        guard !isSettling else { return }
        if entry.rank.rawValue > rank.rawValue {
            progress.suppression = entry.rank == .maintenance ? .maintenance : nil
            progress.graceSeconds = entry.rank == .maintenance ? min(Int(entry.graceSeconds), Self.graceSeconds) : 0
            if entry.rank == .notable, progress.isFailing || incident.startUnknown == true { incident.notable = true }
        }
        guard entry.rank == .young || entry.rank == .notable else { return }
        // A node that has booted has not seen that it was off.
        if let worst = NodeCondition(rawValue: entry.kind), worst.isWorse(than: cause), worst != .cutOff,
            let age = entry.causeEndAgeSeconds
        {
            (incident.kind, incident.causeStart, incident.causeEnd) = (entry.kind, nil, max(0, now - Int(age)))
        }
        let start: Int = max(0, now - Int(entry.startAgeSeconds))
        let isBetter: Bool = incident.startUnknown == true && !entry.isStartUnknown && start <= incident.start
        if isBetter || start < incident.start - Self.gapSeconds {
            (incident.start, incident.startUnknown) = (start, entry.isStartUnknown ? true : nil)
        }
    }
}
