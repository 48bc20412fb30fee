internal import Wire

typealias Turn = MachineTurn<Directive>

extension Turn {
    mutating func report(_ report: Report) {
        // A member that leaves and comes back in one event has another address now, and was there all the time.
        if case .changed(let member) = report, member.status == .alive {
            directives.removeAll { $0.tellsFarewell(of: member.name) }
        }
        directives.append(.report(report))
    }
}

extension Directive {
    fileprivate func tellsFarewell(of name: String) -> Bool {
        if case .report(.changed(let member)) = self { member.name == name && member.status == .left } else { false }
    }
}
