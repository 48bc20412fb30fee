public import System
public import Wire

/// Looks vendors up in the `HardwareDatabase` without the loop having to wait for the disk.
public final class VendorFinder {
    /// The most MAC addresses that may wait. Further ones are not looked up.
    public static let limit = 64

    private let worker: Worker
    private let path: String?
    private let onFound: (MACAddress, String?) -> Void
    private var waiting = 0

    /// A finder for the database at `path`, or the machine's own. `onFound` gets each MAC address with its vendor, from
    /// the loop; the vendor is nil if it is not known.
    ///
    /// - Throws: `Errno` if the kernel gives no descriptor.
    public init(
        loop: Loop, path: String? = nil, onFound: @escaping (MACAddress, String?) -> Void
    ) throws(Errno) {
        worker = try Worker(loop: loop)
        self.path = path
        self.onFound = onFound
    }

    /// Looks a MAC address up. If too many wait, there is no answer.
    public func find(_ station: MACAddress) {
        guard waiting < Self.limit else { return }
        waiting += 1
        worker.run { [path] in
            HardwareDatabase(path: path)?.vendor(of: station)
        } completion: { [unowned self] vendor in
            waiting -= 1
            onFound(station, vendor)
        }
    }
}
