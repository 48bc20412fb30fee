import Foundation

/// The checkout that the tests were built from.
package let repository = URL(fileURLWithPath: #filePath).appendingPathComponent("../../../..").standardized
