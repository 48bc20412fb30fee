import Reporting

/// How much attention a part of the page asks for. The raw values are classes in page.css, where only `alarm` is red.
enum Tone: String {
    case well = "well", calm = "calm", warning = "warning", alarm = "alarm"

    /// That of an app or a node.
    init(_ state: NodeStatus.Health, _ suppression: NodeStatus.Suppression?) {
        self =
            switch state {
            case .up: .well
            case _ where suppression != nil: .calm
            case .unknown: .warning
            case .down: .alarm
            }
    }
}
