import ARP
import EventLoop
import System
import Wire

/// Asks by ARP and neighbour discovery who has which address: first those of the nodes, to learn their MAC addresses,
/// then those of Services.
final class Inquiry {
    /// How many questions are open at once; a `Resolver` allows more.
    private static let batch = 32
    /// How many questions are asked in all.
    static let limit = 512

    private var resolver: ResolverTransport?
    private var waiting: [ScopedAddress] = []
    private var open: Set<ScopedAddress> = []
    /// The MAC addresses that replied to each question, in the order of their replies. Questions that could not be
    /// asked are missing.
    private(set) var answers: [ScopedAddress: [MACAddress]] = [:]

    init(loop: Loop) throws(Errno) {
        resolver = try ResolverTransport(loop: loop) { [unowned self] report in receive(report) }
    }

    /// Whether all questions have ended.
    var isDone: Bool { open.isEmpty && waiting.isEmpty }

    /// Asks `questions`, in their order, from the interfaces `stations`.
    func start(_ questions: [ScopedAddress], from stations: [UInt32: Resolver.LocalInterface]) {
        resolver?.update(interfaces: stations)
        var known: Set<ScopedAddress> = []
        waiting = questions.filter { known.insert($0).inserted }.prefix(Self.limit).reversed()
        sendNextBatch()
    }

    private func sendNextBatch() {
        while open.count < Self.batch, let question = waiting.popLast() {
            open.insert(question)
            resolver?.resolve(question)
        }
    }

    private func receive(_ report: Resolver.Report) {
        switch report {
        case .answered: return
        case .ended(let question, answers: let stations):
            guard open.remove(question) != nil else { return }
            answers[question] = stations
        case .failed(let question):
            guard open.remove(question) != nil else { return }
        }
        sendNextBatch()
    }
}
