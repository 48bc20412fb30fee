import Config
import Model
import System
import YAMLParser

/// The valid pools of `lbd enroll --pools`, as the text of the ConfigMap.
package struct PoolsFile {
    let text: String
    let pools: Pools

    /// Reads the file at `path`; `-` is standard input.
    package init(path: String) throws(ConfigurationError) {
        let bytes: [UInt8]
        do {
            bytes = try TextFile.read(
                path == "-" ? "/dev/stdin" : path, limit: YAML.maximumLength + 1, acceptsPipes: true)
        } catch { throw ConfigurationError(file: path, message: "\(error)") }
        pools = try PoolsReader.read(bytes, file: path)
        let legible: [UInt8] = YAML.legible(bytes)
        var (documents, diagnostics) = (YAML.Documents(legible), Diagnostics(file: path))
        var root: YAML.Node? = documents.next(&diagnostics)
        while root?.isNull == true { root = documents.next(&diagnostics) }
        guard root?["kind"] == nil else {
            throw ConfigurationError(
                file: path, message: "these are Kubernetes objects: apply them with kubectl, after lbd enroll")
        }
        guard root?["address-pools"] != nil, !pools.pools.isEmpty else {
            throw ConfigurationError(
                file: path, message: "there are no pools: list them under address-pools, see man lbd-pools.yaml")
        }
        text = String(decoding: legible, as: UTF8.self)
    }
}
