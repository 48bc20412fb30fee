import ARP
import Wire

/// How the nodes check by ARP and NDP whether clients can hear each of them: see `Inspection` for the node that asks,
/// and `Reputation` for the node that is checked.
extension Instance {
    // MARK: The node that asks

    /// Asks for an address of another node, if that is due.
    mutating func inspect(in turn: inout Turn) {
        guard knowledge.isCurrent, !knowledge.isLeaving, nodes.hasRegistrars else { return }
        ownership.inspection.begin(at: turn.now, using: &turn.rng)
        guard let due = ownership.inspection.dueAt, due <= turn.now else { return }
        ownership.reputation.forget(where: { announcer.current[$0] == nil }, at: turn.now)
        // A node that may be cut off hears nobody, which is not the others' fault.
        let isAble = !ownership.isAbsent && !nodes.isolation.isHeldBack
        let subject = isAble ? nextSubject : nil
        ownership.inspection.ask(subject, at: turn.now, using: &turn.rng)
        if let subject { turn.emit(.network(.ask(subject.question))) }
    }

    /// The address that is in doubt, else the next one after the last.
    private var nextSubject: Inspection.Subject? {
        if let wanted = ownership.inspection.wanted, let subject = subject(wanted) { return subject }
        return firstSubject(after: ownership.inspection.last) ?? firstSubject()
    }

    private func firstSubject(after last: IPAddress? = nil) -> Inspection.Subject? {
        var first: Inspection.Subject?
        // With thousands of addresses a comparison is much cheaper than a look at each.
        for (address, register) in ownership.registers.entries where register.owner != settings.nodeName {
            if let last, address <= last { continue }
            if let first, first.question.address < address { continue }
            first = subject(address) ?? first
        }
        return first
    }

    /// The question about `address`; nil if no other live node has it, or this node is not in its network.
    private func subject(_ address: IPAddress) -> Inspection.Subject? {
        guard let owner = ownership.registers[address]?.owner, owner != settings.nodeName, owner != Register.nobody,
            nodes.live.knowsRegisters(owner), !nodes.live.stalled.contains(owner), announcer.current[address] == nil,
            isAnswerable(address) && !allocator.book.occupants(of: address).isEmpty || hostAddresses.includes(address),
            let question = localNetworks.scoped(address)
        else { return nil }
        return Inspection.Subject(question: question, owner: owner)
    }

    /// Takes an answer or the end of a question, and tells the owner what was heard.
    mutating func inspect(_ report: ARP.Resolver.Report, in turn: inout Turn) {
        guard let (owner, question, finding) = ownership.inspection.hear(report, at: turn.now),
            ownership.registers[question.address]?.owner == owner, !nodes.isolation.isHeldBack
        else { return }
        ownership.exchange.post(.finding(finding.bytes), to: .member(owner), in: &turn)
        guard finding.stations.isEmpty else { return }
        let isFirst = ownership.inspection.misses(of: question.address) == 1
        ownership.inspection.repeatSoon(isFirst ? question.address : nil, at: turn.now)
        // Any answer of a gateway shows that this node can hear.
        findGateways(on: [question.interfaceIndex], in: &turn)
    }

    // MARK: The node that is checked

    private mutating func giveUp(_ address: IPAddress, unheardBy by: [String], in turn: inout Turn) {
        let names = by.map { "\"\($0)\"" }.joined(separator: " and ")
        turn.record(
            .warning, .unheard,
            "this node's ARP or NDP replies for \(address) do not reach \(names): handing the address over to "
                + "another node",
            address: address, node: settings.nodeName)
        guard let candidates = candidates(for: address) else { return }
        ownership.giveUp(address, among: candidates, until: ownership.reputation.giveUp(address, at: turn.now))
        turn.mark(address)
    }

    /// Takes an answer to the question whether frames get through between this node and the one that does not hear it.
    mutating func heedDoubt(_ report: ARP.Resolver.Report, in turn: inout Turn) {
        guard case .answered(let question, by: _) = report, let doubt = ownership.reputation.doubt,
            doubt.question == question
        else { return }
        ownership.reputation.doubt = nil
        guard announcer.current[doubt.address] != nil else { return }
        giveUp(doubt.address, unheardBy: [doubt.by], in: &turn)
    }

    /// Weighs what the node `peer` heard when it asked for an address of this node.
    mutating func weigh(_ finding: Finding, from peer: String, in turn: inout Turn) {
        let address = finding.address
        guard let candidates = candidates(for: address), candidates.haveRegisters,
            announcer.current[address] != nil, ownership.registers[address]?.owner == settings.nodeName,
            let since = announcer.since[address], since.duration(to: turn.now) >= Reputation.settling,
            !ownership.isAbsent, !nodes.isolation.isCutOff
        else { return }
        let peers = candidates.voters.map(\.name).filter { $0 != settings.nodeName }
        switch ownership.reputation.weigh(
            finding, from: peer, own: localNetworks.hardwareAddresses, peers: peers, at: turn.now)
        {
        case .nothing:
            break
        case .isDoubted:
            ownership.exchange.post(.doubted(finding.address), to: .group, in: &turn)
        case .isUnheard(let by):
            // The word of one node alone counts once it answers this one: else the fault lies between the two.
            if by.count == 1, let own = nodes.gossip.lastPresences[by[0]]?.prefixes.map(\.address),
                let question = questionsForNodes.first(where: { own.contains($0.address) })
            {
                ownership.reputation.doubt = Reputation.Doubt(question: question, address: address, by: by[0])
                turn.emit(.network(.ask(question)))
            } else {
                giveUp(address, unheardBy: by, in: &turn)
            }
        case .isContested(let station):
            // A node that is not known here yet is told a carrier, like any client.
            guard announcer.shares.current[address] == nil || finding.stations.count > 1 else { return }
            announcer.shares.noteClaim(to: address, by: station, isAnswering: true, in: &turn)
            guard conflicts.contest(address, by: station, at: turn.now) else { return }
            suspect(.init(address: address, station: station, isHearsay: true), in: &turn)
        }
    }
}
