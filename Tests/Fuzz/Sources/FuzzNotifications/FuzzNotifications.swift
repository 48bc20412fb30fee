import Notifications
import Wire

/// What libFuzzer calls with each input: a message of another node about notifications. One that is read is the same
/// after it has been written and read again.
@_cdecl("LLVMFuzzerTestOneInput")
public func test(_ start: UnsafePointer<UInt8>?, _ count: Int) -> CInt {
    guard let message = try? Message(Array(UnsafeBufferPointer(start: start, count: count))) else { return 0 }
    precondition((try? Message(message.bytes)) == message, "another message than was read")
    return 0
}
