/// A folder in `Sources`, and the rules for all targets in it.
struct Layer: Sendable {
    enum Purity { case pure, pureOutsideIO, impure }

    let folder: String
    /// A target imports from layers with a greater level.
    let level: Int
    var purity = Purity.impure
    /// Whether its targets may import each other. SwiftPM refuses a cycle.
    var hasInnerImports = false
    /// Whether the folder is a target itself, and not a group of targets.
    var isTarget = false

    static let all = [
        Layer(folder: "lbd", level: 0, isTarget: true),
        Layer(folder: "Daemon", level: 1, hasInnerImports: true),
        Layer(folder: "Tools", level: 2, hasInnerImports: true),
        Layer(folder: "Features", level: 2, purity: .pureOutsideIO),
        Layer(folder: "Support", level: 3, hasInnerImports: true),
        Layer(folder: "Core", level: 4, purity: .pure, hasInnerImports: true),
        Layer(folder: "Protocols", level: 5, purity: .pureOutsideIO),
        Layer(folder: "ARP", level: 5, purity: .pureOutsideIO, isTarget: true),
        Layer(folder: "NetLink", level: 5, purity: .pureOutsideIO, isTarget: true),
        Layer(folder: "KubeWatch", level: 5, purity: .pureOutsideIO, isTarget: true),
        Layer(folder: "Platform", level: 6, hasInnerImports: true),
    ]
}
