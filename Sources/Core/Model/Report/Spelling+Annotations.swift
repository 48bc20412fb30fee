extension Spelling {
    /// The annotations under `lbd.io/` that users can give a Service.
    package static let serviceAnnotations = [
        "forward", "monitor", "names", "reschedule", "share", "tile", "title", "web-port",
    ]

    /// A message for each of the annotation `keys` that is meant for lbd but not known, ascending. `names` are the
    /// valid ones for this kind of object, without `lbd.io/`.
    package static func unknownAnnotationWarnings(
        _ keys: some Sequence<String>, among names: [String] = serviceAnnotations
    ) -> [String] {
        // lbd writes lbd.io/lease itself.
        keys.filter { $0.hasPrefix("lbd") && $0 != "lbd.io/lease" }.sorted().compactMap { key in
            let (name, isOurs) = (String(key.drop { $0 != "/" }.dropFirst()), key.hasPrefix("lbd.io/"))
            guard !isOurs || !names.contains(name) else { return nil }
            let problem = "the annotation \(key) is not known: "
            if let meant = nearest(to: name, among: names) { return problem + "did you mean lbd.io/\(meant)?" }
            return isOurs ? problem + "known names are \(names.joined(separator: ", "))" : nil
        }
    }
}
