import Balancer

/// The text of `pools.yaml` while it mirrors the pools in the cluster.
///
/// Custom resources are there twice: in the form of the ConfigMap, which every release reads, and themselves, in
/// comments. Those count as long as the other form says the same: an edit of that form is meant.
package enum Mirror {
    private static let mark = "#| "

    /// The `text`, byte for byte, under a comment that says where edits belong. `origin` is what has the text:
    /// `ConfigMap NAMESPACE/NAME`.
    package static func contents(of text: String, origin: String) -> [UInt8] {
        let comment = """
            # This file mirrors the \(origin) of the cluster. Edits made here are put back:
            # make them there. It serves when this node starts while the API server is away.

            """
        return Array((comment + text).utf8)
    }

    /// What a mirror has of custom resources, which are `manifests` and mean these `pools`.
    package static func text(of pools: Pools, manifests: String) -> String {
        let lines = manifests.split(separator: "\n", omittingEmptySubsequences: false).dropLast()
        return pools.configuration + "# The resources themselves:\n" + lines.map { mark + $0 + "\n" }.joined()
    }

    /// The manifests in a mirror of custom resources, and the rest of it without comments; nil for any other text.
    static func manifests(in bytes: [UInt8]) -> (text: String, rest: String)? {
        let lines = String(decoding: bytes, as: UTF8.self).split(separator: "\n")
        let manifests = lines.filter { $0.hasPrefix(mark) }
        guard !manifests.isEmpty else { return nil }
        let rest = lines.filter { !$0.hasPrefix("#") }
        return (
            manifests.map { $0.dropFirst(mark.count) + "\n" }.joined(), rest.map { $0 + "\n" }.joined()
        )
    }
}
