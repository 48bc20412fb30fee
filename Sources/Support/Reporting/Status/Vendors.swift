import EventLoop
import Wire

/// Describes a device for the user: its MAC address, and its vendor if this machine knows that.
package final class Vendors {
    private lazy var database = HardwareDatabase()

    package init() {}

    /// Such as `b8:27:eb:12:34:56, Raspberry Pi Foundation`.
    package func describe(_ station: MACAddress) -> String {
        database?.vendor(of: station).map { "\(station), \($0)" } ?? "\(station)"
    }
}
