internal import CLinux
internal import Glibc
import Model
import YAMLParser

/// A parsed command line.
enum Arguments: Hashable {
    /// `lbd run [--config FILE]`
    case run(configuration: String?)
    /// `lbd check [--config FILE] [POOLS-FILE…]`
    case check(configuration: String?, pools: [String])
    /// `lbd status [--all] [--history] [--json] [--config FILE]`
    case status(configuration: String?, isJSON: Bool, isHistory: Bool = false, showsAll: Bool = false)
    /// `lbd notify [--config FILE]`
    case notify(configuration: String?)
    /// `lbd doctor [--json | --report] [--config FILE]`
    case doctor(configuration: String?, isJSON: Bool, isReport: Bool = false)
    /// `lbd enroll [OPTION…]`
    case enroll(Enroll)
    /// `lbd cleanup [--config FILE]`
    case cleanup(configuration: String?)
    /// `lbd mirror`, which only the service manager runs
    case mirror
    /// `lbd join`, which only the service manager runs
    case join
    /// `lbd --version`, `lbd version`
    case version
    /// `lbd --help`, `lbd COMMAND --help`, `lbd help [COMMAND]`
    case help(command: String? = nil)

    /// Why a command line is wrong; the message says what would be right.
    struct UsageError: Error, Hashable {
        var message: String
    }

    /// An option: its long name, its code for getopt_long (the letter of a short form, if any), and the name of its
    /// argument.
    private struct Option {
        var name: String
        var code: Int32
        var argument: String?
    }

    private static let options = [
        Option(name: "config", code: Int32(UInt8(ascii: "c")), argument: "FILE"),
        Option(name: "json", code: 256),
        Option(name: "kubeconfig", code: 257, argument: "FILE"),
        Option(name: "server", code: 258, argument: "URL"),
        Option(name: "remove-metallb-webhook", code: 259),
        Option(name: "keep-metallb", code: 260),
        Option(name: "history", code: 261),
        Option(name: "dhcp", code: 262),
        Option(name: "no-join", code: 263),
        Option(name: "reschedule", code: 264),
        Option(name: "no-reschedule", code: 265),
        Option(name: "print", code: 266),
        Option(name: "all", code: 267),
        Option(name: "report", code: 268),
        Option(name: "pools", code: 269, argument: "FILE"),
        Option(name: "dry-run", code: 270),
        Option(name: "require-all-nodes", code: 271),
        Option(name: "help", code: Int32(UInt8(ascii: "h"))),
        Option(name: "version", code: Int32(UInt8(ascii: "V"))),
    ]

    /// The commands for people, and the options that each takes.
    static let commands: [(name: String, options: Set<String>)] = [
        ("run", ["config"]),
        ("check", ["config"]),
        ("status", ["config", "json", "history", "all"]),
        ("doctor", ["config", "json", "report"]),
        (
            "enroll",
            [
                "config", "kubeconfig", "server", "remove-metallb-webhook", "keep-metallb", "dhcp", "no-join",
                "reschedule", "no-reschedule", "print", "pools", "json", "dry-run", "require-all-nodes",
            ]
        ),
        ("notify", ["config"]),
        ("cleanup", ["config"]),
    ]

    private static let conflicts =
        [("reschedule", "no-reschedule"), ("json", "report"), ("dhcp", "pools")]
        + ["server", "remove-metallb-webhook", "keep-metallb", "pools", "json", "dry-run", "require-all-nodes"].map {
            ("print", $0)
        }

    /// Parses `words`, the command line with the program's name in front.
    static func parse(_ words: [String]) throws(UsageError) -> Arguments {
        var vector: [UnsafeMutablePointer<CChar>?] = words.map { strdup($0) } + [nil]
        defer { vector.forEach { free($0) } }
        var given: [String: String] = [:]
        lbd_getopt_reset()
        while true {
            let start = max(1, Int(lbd_getopt_index()))
            let code = next(&vector, count: words.count)
            guard code != -1 else { break }
            if code == Int32(UInt8(ascii: ":")) {
                let option = options.first { $0.code == lbd_getopt_option() }
                throw UsageError(message: "the option --\(option?.name ?? "") needs a \(option?.argument ?? "value")")
            }
            guard let option = options.first(where: { $0.code == code }) else {
                // getopt skips operands, and moves only words that it has passed.
                throw unknown(option: words.dropFirst(start).first { $0.hasPrefix("-") && $0 != "-" } ?? "")
            }
            given[option.name] = option.argument == nil ? "" : String(cString: lbd_getopt_argument())
        }
        // getopt has moved the operands to the end.
        let operands = vector[min(Int(lbd_getopt_index()), words.count)..<words.count].compactMap { pointer in
            pointer.map { String(cString: $0) }
        }
        if given["help"] != nil { return .help(command: operands.first) }
        if given["version"] != nil { return .version }
        return try command(operands, given)
    }

    private static func unknown(option word: String) -> UsageError {
        let name = String(word.prefix { $0 != "=" })
        let nearest = Spelling.nearest(to: name, among: options.map(\.name)).map { "--\($0)" }
        guard nearest != name else { return UsageError(message: "the option \(name) takes no value") }
        return UsageError(message: "unknown option \(quoted(word))\(nearest.map { ": did you mean \($0)?" } ?? "")")
    }

    /// `given` holds the values of the options, by name.
    private static func command(_ operands: [String], _ given: [String: String]) throws(UsageError) -> Arguments {
        if let command = operands.first { try check(given, of: command) }
        switch (operands.first, operands.count) {
        case (nil, _): throw UsageError(message: "a command is missing")
        case ("help", _): return .help(command: operands.dropFirst().first)
        case ("version", 1): return .version
        case ("run", 1): return .run(configuration: given["config"])
        case ("check", _):
            return .check(configuration: given["config"], pools: Array(operands.dropFirst()))
        case ("status", 1):
            return .status(
                configuration: given["config"], isJSON: given["json"] != nil, isHistory: given["history"] != nil,
                showsAll: given["all"] != nil)
        case ("doctor", 1):
            return .doctor(
                configuration: given["config"], isJSON: given["json"] != nil, isReport: given["report"] != nil)
        case ("enroll", 1):
            return .enroll(
                Enroll(
                    configuration: given["config"], kubeconfig: given["kubeconfig"], server: given["server"],
                    removesWebhook: given["remove-metallb-webhook"] != nil, keepsMetalLB: given["keep-metallb"] != nil,
                    usesDHCP: given["dhcp"] != nil, joins: given["no-join"] == nil,
                    reschedules: given["reschedule"] != nil ? true : given["no-reschedule"] != nil ? false : nil,
                    prints: given["print"] != nil, pools: given["pools"], isJSON: given["json"] != nil,
                    isDryRun: given["dry-run"] != nil, requiresAllNodes: given["require-all-nodes"] != nil))
        case ("notify", 1): return .notify(configuration: given["config"])
        case ("cleanup", 1): return .cleanup(configuration: given["config"])
        case ("mirror", 1): return .mirror
        case ("join", 1): return .join
        case ("run", _), ("status", _), ("doctor", _), ("enroll", _), ("notify", _), ("cleanup", _), ("version", _):
            throw UsageError(message: "\(operands[0]) takes no \(quoted(operands[1]))")
        case (let unknown?, _):
            let nearest = Spelling.nearest(to: unknown, among: commands.map(\.name) + ["help", "version"])
            let hint = nearest.map { ": did you mean \($0)?" } ?? ""
            throw UsageError(message: "unknown command \(quoted(unknown))\(hint)")
        }
    }

    private static func check(_ given: [String: String], of command: String) throws(UsageError) {
        for (one, other) in conflicts where given[one] != nil && given[other] != nil {
            throw UsageError(message: "--\(one) and --\(other) exclude each other")
        }
        let hidden: Set<String>? = ["mirror", "help", "version"].contains(command) ? [] : nil
        guard let allowed = commands.first(where: { $0.name == command })?.options ?? hidden,
            let other = given.keys.filter({ !allowed.contains($0) }).min()
        else { return }
        throw UsageError(message: "\(command) takes no option --\(other)")
    }

    private static func next(_ vector: inout [UnsafeMutablePointer<CChar>?], count: Int) -> Int32 {
        let names = options.map { strdup($0.name) }
        defer { names.forEach { free($0) } }
        let table = zip(options, names).map { known, name in
            option(name: name, has_arg: known.argument == nil ? 0 : 1, flag: nil, val: known.code)
        }
        return vector.withUnsafeMutableBufferPointer {
            guard let start = $0.baseAddress else { return -1 }
            return getopt_long(
                Int32(count), start, ":c:hV", table + [option(name: nil, has_arg: 0, flag: nil, val: 0)], nil)
        }
    }
}
