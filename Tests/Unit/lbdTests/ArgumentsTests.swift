import Foundation
import TestFiles
import Testing

@testable import lbd

/// getopt_long keeps its place in global variables, so these run one after the other.
@Suite(.serialized) struct ArgumentsTests {
    @Test(arguments: [
        (["run"], Arguments.run(configuration: nil)),
        (["run", "--config", "/x"], .run(configuration: "/x")),
        (["--config=/x", "run"], .run(configuration: "/x")),
        (["check"], .check(configuration: nil, pools: [])),
        (["check", "-c", "/x", "p.yaml"], .check(configuration: "/x", pools: ["p.yaml"])),
        (["check", "a", "b"], .check(configuration: nil, pools: ["a", "b"])),
        (["check", "--", "--odd"], .check(configuration: nil, pools: ["--odd"])),
        (["status"], .status(configuration: nil, isJSON: false)),
        (["status", "--json", "-c", "/x"], .status(configuration: "/x", isJSON: true)),
        (["--json", "status"], .status(configuration: nil, isJSON: true)),
        (["doctor"], .doctor(configuration: nil, isJSON: false)),
        (["doctor", "--json", "-c", "/x"], .doctor(configuration: "/x", isJSON: true)),
        (["enroll"], .enroll(Enroll())),
        (
            ["enroll", "--server=https://a", "--kubeconfig", "/k", "-c", "/x"],
            .enroll(Enroll(configuration: "/x", kubeconfig: "/k", server: "https://a"))
        ),
        (
            ["enroll", "--remove-metallb-webhook"],
            .enroll(Enroll(removesWebhook: true))
        ),
        (
            ["enroll", "--keep-metallb"],
            .enroll(Enroll(keepsMetalLB: true))
        ),
        (
            ["enroll", "--dhcp"], .enroll(Enroll(usesDHCP: true))
        ),
        (["enroll", "--reschedule", "--print"], .enroll(Enroll(reschedules: true, prints: true))),
        (["enroll", "--no-reschedule"], .enroll(Enroll(reschedules: false))),
        (
            ["enroll", "--pools", "-", "--json", "--dry-run", "--require-all-nodes"],
            .enroll(Enroll(pools: "-", isJSON: true, isDryRun: true, requiresAllNodes: true))
        ),
        (["enroll", "--no-join"], .enroll(Enroll(joins: false))),
        (["mirror"], .mirror),
        (["join"], .join),
        (["--version"], .version),
        (["run", "--help"], .help(command: "run")),
        (["help"], .help()),
        (["help", "status"], .help(command: "status")),
        (["version"], .version),
    ])
    func understood(words: [String], expected: Arguments) throws {
        #expect(try Arguments.parse(["lbd"] + words) == expected)
    }

    @Test(arguments: Arguments.commands.map(\.name)) func theHelpOfACommandListsItsOptions(command: String) {
        let text = Help.text(of: command)
        #expect(text.hasPrefix("Usage: lbd \(command) "))
        let listed = text.split(separator: "\n").filter { $0.hasPrefix("  -") }.compactMap { line in
            line.split(separator: " ").first { $0.hasPrefix("--") }.map { String($0.dropFirst(2)) }
        }
        #expect(Set(listed) == Arguments.commands.first { $0.name == command }?.options)
    }

    @Test(arguments: Arguments.commands.map(\.name)) func theOptionsOfACommandAreCompleted(command: String) throws {
        let script = try String(contentsOf: repository.appendingPathComponent("completions/bash/lbd"), encoding: .utf8)
        let line = try #require(
            script.split(separator: "\n").first { line in
                line.split(separator: ")")[0].split(whereSeparator: { " |".contains($0) }).contains(Substring(command))
                    && line.contains(") words=")
            })
        let offered = Set(
            line.split(whereSeparator: { " \"".contains($0) }).filter { $0.hasPrefix("--") }.map(String.init))
        let options = Arguments.commands.first { $0.name == command }?.options ?? []
        #expect(offered == Set(options.map { "--\($0)" }))
    }

    @Test(arguments: [
        ([], "a command is missing"),
        (["rnu"], "unknown command \"rnu\": did you mean run?"),
        (["run", "now"], "run takes no \"now\""),
        (["status", "now"], "status takes no \"now\""),
        (["doctor", "who"], "doctor takes no \"who\""),
        (["docter"], "unknown command \"docter\": did you mean doctor?"),
        (["sttaus"], "unknown command \"sttaus\": did you mean status?"),
        (["check", "--json"], "check takes no option --json"),
        (["status", "--jsn"], "unknown option \"--jsn\": did you mean --json?"),
        (["enroll", "-dhcp"], "unknown option \"-dhcp\": did you mean --dhcp?"),
        (["enroll", "--no-join", "--dchp"], "unknown option \"--dchp\": did you mean --dhcp?"),
        (["enroll", "--reschedule=false"], "the option --reschedule takes no value"),
        (["enroll", "--reschedule", "--no-reschedule"], "--reschedule and --no-reschedule exclude each other"),
        (["run", "--frob"], "unknown option \"--frob\""),
        (["run", "--config"], "the option --config needs a FILE"),
        (["run", "-c"], "the option --config needs a FILE"),
        (["enroll", "--server"], "the option --server needs a URL"),
        (["enroll", "gooseberry"], "enroll takes no \"gooseberry\""),
        (["enroll", "--all"], "enroll takes no option --all"),
        (["enroll", "--dhcp", "--pools", "-"], "--dhcp and --pools exclude each other"),
        (["enroll", "--print", "--json"], "--print and --json exclude each other"),
        (["run", "--kubeconfig", "/k"], "run takes no option --kubeconfig"),
    ])
    func refused(words: [String], message: String) {
        #expect(throws: Arguments.UsageError(message: message)) { try Arguments.parse(["lbd"] + words) }
    }
}
