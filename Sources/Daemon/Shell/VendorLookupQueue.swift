import ARP
import EventLoop
import System
import Wire

/// Delays a report about a MAC address while its vendor is looked up, so that the journal can name it. If that takes
/// too long, the next report has the name.
final class VendorLookupQueue {
    /// The longest that a report is held back: little, compared with the seconds that a conflict takes.
    private static let lookupTimeout = Duration.milliseconds(200)
    /// How many MAC addresses are remembered. After that all are forgotten, and looked up again.
    private static let limit = 1_024

    private let loop: Loop
    private let deliver: ([Prober.Report]) -> Void
    private var finder: VendorFinder?
    private var timer: EventLoop.Timer?
    private var known: Set<MACAddress> = []
    /// The reports that are held back, in the order in which they came.
    private var waiting: [(macAddress: MACAddress, report: Prober.Report)] = []

    /// Vendors go to `onVendor`, and reports to `deliver`. The database of vendors is at `path`, or where the machine
    /// has it.
    init(
        loop: Loop, path: String? = nil, onVendor: @escaping (MACAddress, String) -> Void,
        deliver: @escaping ([Prober.Report]) -> Void
    ) throws(Errno) {
        self.loop = loop
        self.deliver = deliver
        timer = try loop.timer { [unowned self] in deliverQueuedReports { _ in true } }
        finder = try VendorFinder(loop: loop, path: path) { [unowned self] mac, vendor in
            if let vendor { onVendor(mac, vendor) }
            deliverQueuedReports { $0 == mac }
        }
    }

    /// Delivers the prober's reports, each as soon as its vendor lookup has ended or timed out.
    func deliverAfterLookup(_ reports: [Prober.Report]) {
        let free = reports.filter { !enqueueIfLookupNeeded($0) }
        if !free.isEmpty { deliver(free) }
    }

    private func enqueueIfLookupNeeded(_ report: Prober.Report) -> Bool {
        // A locally administered MAC address has no vendor.
        guard let mac = report.macAddress, !mac.isLocal, !known.contains(mac) || isWaiting(for: mac) else {
            return false
        }
        waiting.append((mac, report))
        guard !known.contains(mac) else { return true }
        if known.count >= Self.limit { known = [] }
        known.insert(mac)
        finder?.find(mac)
        if waiting.count == 1 { timer?.arm(at: loop.now.advanced(by: Self.lookupTimeout)) }
        return true
    }

    private func isWaiting(for mac: MACAddress) -> Bool { waiting.contains { $0.macAddress == mac } }

    private func deliverQueuedReports(where isFree: (MACAddress) -> Bool) {
        let free = waiting.filter { isFree($0.macAddress) }.map(\.report)
        waiting.removeAll { isFree($0.macAddress) }
        if !free.isEmpty { deliver(free) }
    }
}

extension Prober.Report {
    /// The MAC address of the host that was seen.
    fileprivate var macAddress: MACAddress? {
        switch self {
        case .used(_, by: let mac), .seen(_, by: let mac): mac
        case .free, .failed: nil
        }
    }
}
