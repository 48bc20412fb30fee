import Apps
import Wire

/// What libFuzzer calls with each input: another node's report of its incidents. Writing may drop what does not fit
/// into a packet, and the rest is read back the same.
@_cdecl("LLVMFuzzerTestOneInput")
public func test(_ start: UnsafePointer<UInt8>?, _ count: Int) -> CInt {
    guard let report = try? IncidentReport(Array(UnsafeBufferPointer(start: start, count: count))) else { return 0 }
    precondition((try? IncidentReport(report.bytes))?.bytes == report.bytes, "another report than was written")
    return 0
}
