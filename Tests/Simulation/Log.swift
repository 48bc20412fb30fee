import Foundation
import Wire

/// The log of a run, for debugging. Printed to standard output if `SIM_LOG` is set.
enum Log {
    private static let isOn = ProcessInfo.processInfo.environment["SIM_LOG"] != nil

    static func line(_ text: @autoclosure () -> String, at now: Instant) {
        guard isOn else { return }
        print(String(format: "%10.4f", Double(now.nanoseconds) / 1e9), text())
    }
}
