import Model

/// The text of `pools.yaml` while it mirrors the pools in the cluster.
///
/// Custom resources are there twice: in the form of the ConfigMap, which every release reads, and themselves, in
/// comments. Those count as long as the other form says the same: an edit of that form is meant. The ConfigMap's pools
/// that are active beside them follow in comments too.
package enum Mirror {
    private static let mark = "#| "
    private static let besideMark = "#> "

    /// The `text`, byte for byte, under a comment that says where edits belong. `origin` is what has the text:
    /// `ConfigMap NAMESPACE/NAME`.
    package static func contents(of text: String, origin: String) -> [UInt8] {
        Array(("\(beginning)\(origin)\(explanation)" + text).utf8)
    }

    private static let beginning = "# This file mirrors the "
    private static let explanation = """
         of the cluster. Edits made here are put back:
        # make them there. It serves when this node starts while the API server is away.

        """

    /// What a mirror has of custom resources, which are `manifests` and mean these `pools`.
    package static func text(of pools: Pools, manifests: String) -> String {
        pools.configurationWithoutLeases + "# The resources themselves:\n" + marking(manifests, with: mark)
    }

    /// The `text` of custom resources with the `pools` that are active beside them, or alone if there is no text.
    package static func text(_ text: String, beside pools: [Pool]) -> String {
        guard !pools.isEmpty else { return text }
        let configuration = Pools(pools: pools).configuration
        guard !text.isEmpty else { return configuration }
        return text + "# These pools of the ConfigMap are in force too:\n" + marking(configuration, with: besideMark)
    }

    private static func marking(_ text: String, with mark: String) -> String {
        text.split(separator: "\n", omittingEmptySubsequences: false).dropLast().map { mark + $0 + "\n" }.joined()
    }

    private static func lines(of bytes: [UInt8], with mark: String) -> String? {
        let lines = bytes.split(separator: UInt8(ascii: "\n")).filter { $0.starts(with: mark.utf8) }
        guard !lines.isEmpty else { return nil }
        return lines.map { String(decoding: $0.dropFirst(mark.utf8.count), as: UTF8.self) + "\n" }.joined()
    }

    /// The manifests in a mirror of custom resources, and the rest of it without comments; nil for any other text.
    static func manifests(in bytes: [UInt8]) -> (text: String, rest: String)? {
        guard let text = lines(of: bytes, with: mark) else { return nil }
        let rest = String(decoding: bytes, as: UTF8.self).split(separator: "\n").filter { !$0.hasPrefix("#") }
        return (text, rest.map { $0 + "\n" }.joined())
    }

    /// The pools beside the custom resources in a mirror.
    static func poolsBeside(in bytes: [UInt8], file: String) -> [Pool] {
        guard let text = lines(of: bytes, with: besideMark) else { return [] }
        return (try? PoolsReader.read(Array(text.utf8), file: file))?.keptBesideResources ?? []
    }

    /// What the cluster had when it was mirrored into `bytes`: the text of the ConfigMap, and the manifests of custom
    /// resources. Neither if this is no mirror.
    package static func sources(of bytes: [UInt8]) -> (configMap: String?, resources: String?) {
        guard bytes.starts(with: beginning.utf8) else { return (nil, nil) }
        if let resources = lines(of: bytes, with: mark) { return (lines(of: bytes, with: besideMark), resources) }
        let parts = bytes.split(separator: UInt8(ascii: "\n"), maxSplits: 2, omittingEmptySubsequences: false)
        return (parts.count == 3 ? String(decoding: parts[2], as: UTF8.self) : nil, nil)
    }
}
