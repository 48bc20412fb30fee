import FoundationEssentials
import System

/// A file that people write.
package enum TextFile {
    /// Like `File.read`, but converts UTF-16 with a byte-order mark, which PowerShell writes, to UTF-8.
    package static func read(_ path: String, limit: Int, acceptsPipes: Bool = false) throws(Errno) -> [UInt8] {
        let bytes = try File.read(path, limit: limit, acceptsPipes: acceptsPipes)
        guard bytes.starts(with: [0xFF, 0xFE]) || bytes.starts(with: [0xFE, 0xFF]) else { return bytes }
        return String(data: Data(bytes), encoding: .utf16).map { Array($0.utf8) } ?? bytes
    }
}
