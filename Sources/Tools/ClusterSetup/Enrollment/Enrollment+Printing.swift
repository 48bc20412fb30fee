import Config
import YAMLParser

extension Enrollment {
    /// What an enrollment creates, as YAML to keep in Git. Its Secret is empty: the cluster fills in the token.
    package static func text(
        for settings: Configuration.Kubernetes, usesDHCP: Bool, joins: Bool, reschedules: Bool
    ) throws(EnrollmentError) -> String {
        var all: [Manifest.Document]
        do {
            all = try Manifest.documents(for: settings) + Manifest.documents(in: Manifest.definitions)
            if reschedules { all += try Manifest.documents(in: Manifest.rescheduling) }
        } catch { throw .file(error) }
        if let place = settings.unusualPlace, let index = all.firstIndex(where: { $0.path == AccountSecret.path }) {
            // As `annotateSecret` does, so that the nodes use the Secret that the Role names.
            let line: String = "    \(AccountSecret.metalLBAnnotation): \(place.annotation.quotedForYAML)\n"
            all[index].bytes.replace("  annotations:\n".utf8, with: "  annotations:\n\(line)".utf8)
        }
        if joins { all += try joiningRole() }
        if usesDHCP { all += try documents(in: configMap(leasedPool, settings)) }
        return all.map { String(decoding: $0.bytes, as: UTF8.self).split(separator: "\n").joined(separator: "\n") }
            .joined(separator: "\n---\n")
    }
}
