import KubeWatch
import YAMLParser

/// A Service in a manifest beside the pools.
package struct PlacedService {
    package var service: Service
    var file: String
    var location: YAML.Location

    /// A warning at its place in the file.
    package func warning(_ message: String) -> String {
        "\(file):\(location): warning: the Service \(quoted(service.metadata.key.name)): \(message)"
    }
}
