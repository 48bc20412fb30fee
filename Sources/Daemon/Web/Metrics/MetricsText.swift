import Crypto
import Wire

/// Figures in the text format of Prometheus, version 0.0.4.
struct MetricsText {
    /// The type of a metric.
    enum Kind: String {
        case counter = "counter", gauge = "gauge", histogram = "histogram"
        /// For names of MetalLB's that contradict their types: gauges that end in `_total`, and counters that do not.
        case untyped = "untyped"
    }

    /// A label and its value.
    typealias Label = (name: String, value: String)

    /// The text so far.
    private(set) var text = ""

    /// Adds a metric with its samples; without samples nothing.
    mutating func add(_ name: String, _ kind: Kind, _ help: String, _ samples: [(labels: [Label], value: Double)]) {
        guard !samples.isEmpty else { return }
        describe(name, kind, help)
        for (labels, value) in samples { add(name, labels, value) }
    }

    /// Adds a metric with one sample, without labels.
    mutating func add(_ name: String, _ kind: Kind, _ help: String, _ value: Double) {
        add(name, kind, help, [(labels: [], value: value)])
    }

    /// Adds a histogram.
    mutating func add(_ name: String, _ help: String, _ histogram: Histogram) {
        describe(name, .histogram, help)
        var count: UInt64 = 0
        for (bound, bucket) in zip(histogram.bounds, histogram.buckets) {
            count += bucket
            add(name + "_bucket", [("le", Self.written(bound))], Double(count))
        }
        add(name + "_bucket", [("le", "+Inf")], Double(histogram.count))
        add(name + "_sum", [], histogram.sum)
        add(name + "_count", [], Double(histogram.count))
    }

    private mutating func describe(_ name: String, _ kind: Kind, _ help: String) {
        text += "# HELP \(name) \(help)\n# TYPE \(name) \(kind.rawValue)\n"
    }

    private mutating func add(_ name: String, _ labels: [Label], _ value: Double) {
        let list = labels.map { "\($0.name)=\"\(Self.escaped($0.value))\"" }.joined(separator: ",")
        text += "\(name)\(list.isEmpty ? "" : "{\(list)}") \(Self.written(value))\n"
    }

    /// Whole numbers without a fraction.
    private static func written(_ value: Double) -> String {
        Int64(exactly: value).map(String.init) ?? "\(value)"
    }

    /// A value that had to be changed ends with a digest of the original: Prometheus drops samples whose labels are
    /// equal. So does one that has the digest's mark already, and could be taken for a changed one.
    private static func distinct(_ value: String) -> String {
        let (shown, mark) = (printable(value, limit: TextLimit.name), " sha256:")
        guard shown != value || shown.utf8.dropLast(16).reversed().starts(with: mark.utf8.reversed()) else {
            return value
        }
        let digits = SHA256.digest(value.utf8).prefix(8).map { String($0 >> 4, radix: 16) + String($0 & 15, radix: 16) }
        return shown + mark + digits.joined()
    }

    private static func escaped(_ text: String) -> String {
        var result = ""
        for scalar in distinct(text).unicodeScalars {
            switch scalar {
            case "\\": result += "\\\\"
            case "\"": result += "\\\""
            default: result.unicodeScalars.append(scalar)
            }
        }
        return result
    }
}
