import ARP
import EventLoop
import System
import Wire

/// Holds back a report about a station while its vendor is looked up, so that the journal can name it. If that takes
/// too long, the next report has the name.
final class Introductions {
    /// The longest that a report is held back: little, compared with the seconds that a conflict takes.
    private static let patience = Duration.milliseconds(200)
    /// How many stations are remembered. After that all are forgotten, and looked up again.
    private static let limit = 1_024

    private let loop: Loop
    private let deliver: ([Prober.Report]) -> Void
    private var finder: VendorFinder?
    private var timer: EventLoop.Timer?
    private var known: Set<MACAddress> = []
    /// The reports that are held back, in the order in which they came.
    private var waiting: [(station: MACAddress, report: Prober.Report)] = []

    /// Vendors go to `onVendor`, and reports to `deliver`. The database of vendors is at `path`, or where the machine
    /// has it.
    init(
        loop: Loop, path: String? = nil, onVendor: @escaping (MACAddress, String) -> Void,
        deliver: @escaping ([Prober.Report]) -> Void
    ) throws(Errno) {
        self.loop = loop
        self.deliver = deliver
        timer = try loop.timer { [unowned self] in release { _ in true } }
        finder = try VendorFinder(loop: loop, path: path) { [unowned self] station, vendor in
            if let vendor { onVendor(station, vendor) }
            release { $0 == station }
        }
    }

    /// Takes reports of the prober's.
    func introduce(_ reports: [Prober.Report]) {
        let free = reports.filter { !holdsBack($0) }
        if !free.isEmpty { deliver(free) }
    }

    private func holdsBack(_ report: Prober.Report) -> Bool {
        // An address that a program made up has no vendor.
        guard let station = report.station, !station.isLocal, !known.contains(station) || isWaiting(for: station) else {
            return false
        }
        waiting.append((station, report))
        guard !known.contains(station) else { return true }
        if known.count >= Self.limit { known = [] }
        known.insert(station)
        finder?.find(station)
        if waiting.count == 1 { timer?.arm(at: loop.now.advanced(by: Self.patience)) }
        return true
    }

    private func isWaiting(for station: MACAddress) -> Bool { waiting.contains { $0.station == station } }

    private func release(where isFree: (MACAddress) -> Bool) {
        let free = waiting.filter { isFree($0.station) }.map(\.report)
        waiting.removeAll { isFree($0.station) }
        if !free.isEmpty { deliver(free) }
    }
}

extension Prober.Report {
    /// The station that was heard.
    fileprivate var station: MACAddress? {
        switch self {
        case .used(_, by: let station), .seen(_, by: let station): station
        case .free, .failed: nil
        }
    }
}
