import KubeWatch
import System

/// Finds out which part of k3s is on this node, and whether its settings switch ServiceLB off. The settings are in
/// files, and on the command line in the unit: k3s hides the command line of its process.
package enum K3s {
    /// This node's role in k3s.
    package enum Role: Hashable {
        /// Nothing.
        case none
        /// A server, which has the settings.
        case server(Setting)
        /// An agent: the servers have the settings.
        case agent

        /// Whether this is a server whose settings disable ServiceLB.
        package var disablesServiceLB: Bool { if case .server(.disabled) = self { true } else { false } }
    }

    /// What a server's settings say about ServiceLB.
    package enum Setting: Hashable {
        /// This file disables it.
        case disabled(in: String)
        /// Nothing disables it; `configuration` is k3s's main file.
        case enabled(configuration: String)
        /// One file disables it, but `disable:` in a later one replaces that list.
        case overridden(in: String, by: String)
        /// A file cannot be read.
        case unknown(problem: String)
    }

    /// This node's role in k3s. `root` is put before each path.
    package static func role(root: String = "") -> Role {
        let units = ServiceUnit.all(of: "k3s", root: root) + processes(root: root)
        let role = { (unit: ServiceUnit) in unit.command.first { $0 == "server" || $0 == "agent" } }
        if let server = units.first(where: { role($0) == "server" }) { return .server(setting(of: server, root: root)) }
        return units.contains { role($0) == "agent" } ? .agent : .none
    }

    private static func setting(of unit: ServiceUnit, root: String) -> Setting {
        // The command line adds to the files' list.
        if K3sArguments.disableServiceLB(unit.command) { return .disabled(in: unit.path) }
        let settings = K3sSettings(of: "k3s", startedBy: unit, root: root)
        if let problem = settings.problem { return .unknown(problem: problem) }
        let active = settings.activeEntries("disable")
        if let entry = (active + settings.activeEntries("no-deploy")).first(where: {
            K3sArguments.listsServiceLB($0.values)
        }) {
            return .disabled(in: entry.file)
        }
        guard
            let lost = settings.entries.last(where: { $0.key == "disable" && K3sArguments.listsServiceLB($0.values) }),
            let winner = active.first
        else { return .enabled(configuration: settings.path) }
        return .overridden(in: lost.file, by: winner.file)
    }

    /// The k3s processes, for a k3s that systemd does not start.
    private static func processes(root: String) -> [ServiceUnit] {
        ((try? Folder.names(in: "\(root)/proc")) ?? []).filter { $0.allSatisfy(\.isNumber) }.compactMap { process in
            let path = "/proc/\(process)/cmdline"
            let text = String(decoding: (try? File.read(root + path, limit: 1 << 20)) ?? [], as: UTF8.self)
            let words = text.split { $0 == "\0" || $0 == " " }.map(String.init)
            return words.first?.split(separator: "/").last == "k3s" ? ServiceUnit(path: path, command: words) : nil
        }
    }
}
