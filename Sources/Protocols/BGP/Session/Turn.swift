internal import Wire

typealias Turn = MachineTurn<Directive>

extension Turn {
    mutating func report(_ report: Report) { emit(.report(report)) }
}
