internal import CSystemd
internal import Glibc
public import Wire

/// The machine's hardware database (hwdb(7)), which is part of udev. It knows the vendors to which IEEE has assigned
/// MAC addresses. A lookup may wait for the disk.
public final class HardwareDatabase {
    private let pointer: OpaquePointer

    /// Opens the database at `path`, or else the machine's own. Nil if there is none.
    public init?(path: String? = nil) {
        var opened: OpaquePointer?
        let result = path.map { sd_hwdb_new_from_path($0, &opened) } ?? sd_hwdb_new(&opened)
        guard result >= 0, let opened else { return nil }
        pointer = opened
    }

    deinit {
        sd_hwdb_unref(pointer)
    }

    /// The vendor of the interface with this MAC address, such as `Raspberry Pi Trading Ltd`. Nil if it is not
    /// known, or if software chose the address (IEEE 802's locally administered ones).
    public func vendor(of address: MACAddress) -> String? {
        guard !address.isMulticast, !address.isLocal else { return nil }
        let digits = address.description.uppercased().filter { $0 != ":" }
        var value: UnsafePointer<CChar>?
        guard sd_hwdb_get(pointer, "OUI:\(digits)", "ID_OUI_FROM_DATABASE", &value) >= 0, let value else { return nil }
        return String(cString: value)
    }
}
