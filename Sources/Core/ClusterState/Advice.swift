import KubeWatch

/// How to fix an outage.
package struct Advice: CustomStringConvertible, Sendable {
    /// Whole sentences. The last one ends with a colon if a command follows.
    var text: String
    var command: String?

    /// Advice in words, and the command that carries it out, if there is one.
    package init(_ text: String, _ command: String? = nil) {
        self.text = text
        self.command = command
    }

    /// The text, followed by the command.
    package var description: String { command.map { "\(text) \($0)" } ?? text }
}

extension Overview.Outage {
    /// An outage with the text and the command of `advice`.
    package init(_ kind: Kind, _ state: State = .down, cause: String, advice: Advice) {
        self.init(kind, state, cause: cause, advice: advice.text, command: advice.command)
    }
}

extension ObjectKey {
    /// The command that applies `verb` to the Service with this key.
    package func kubectlServiceCommand(_ verb: String) -> String { "kubectl -n \(namespace) \(verb) service \(name)" }
}
