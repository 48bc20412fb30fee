import KubeWatch

/// What an app is called.
struct Title: Hashable {
    /// The most Unicode scalars of an annotation that are shown.
    private static let lengthLimit = 80
    /// What charts append to an application's name.
    private static let suffixes: Set<Substring> = [
        "svc", "service", "lb", "loadbalancer", "web", "http", "https", "tcp", "main", "ingress",
    ]

    var text: String
    /// An emoji, the number at the title's end, or up to two letters.
    let mark: String

    private init(words: [Substring], mark: String? = nil) {
        text = words.joined(separator: " ")
        let initials = words.compactMap { $0.first { $0.isLetter || $0.isNumber } }.prefix(2)
        let number = words.last.flatMap { $0.count <= 3 && $0.allSatisfy(\.isNumber) ? String($0) : nil }
        self.mark = mark ?? number ?? (initials.count == 2 ? String(initials).uppercased() : String(text.prefix(2)))
    }

    /// The title in `annotations`, if there is one. An emoji at its beginning becomes the mark.
    init?(annotations: [String: String]) {
        let scalars = (annotations[Service.titleAnnotation] ?? "").unicodeScalars.prefix(Self.lengthLimit)
        let text = Substring(scalars).drop(while: \.isWhitespace)
        guard let first = text.unicodeScalars.first else { return nil }
        let rest = text.dropFirst().split(whereSeparator: \.isWhitespace)
        if !first.isASCII, first.properties.isEmoji, !rest.isEmpty {
            self.init(words: rest, mark: String(text.prefix(1)))
        } else {
            self.init(words: text.split(whereSeparator: \.isWhitespace))
        }
    }

    /// "Home Assistant" for `home-assistant`, and "Plex" for `plex-plex-svc`.
    init(name: some StringProtocol) {
        var known: Set<Substring> = []
        var words = String(name).split { $0 == "-" || $0 == "_" }
            .filter { $0.allSatisfy(\.isNumber) || known.insert($0).inserted }
        while words.count > 1, let last = words.last, Self.suffixes.contains(last) { words.removeLast() }
        self.init(words: words.map { $0.prefix(1).uppercased()[...] + $0.dropFirst() })
    }

    /// Helm puts the release's name before the application's, which is in a label.
    init(_ service: Service) {
        let words = service.metadata.key.name.split(separator: "-")
        let app = (service.labels["app.kubernetes.io/name"] ?? service.selector["app.kubernetes.io/name"] ?? "")
            .split(separator: "-")
        // That label names the chart, which in these cases is no application.
        let isGeneric = app.isEmpty || app == ["app", "template"]
        let start = isGeneric ? nil : words.indices.last { words[$0...].starts(with: app) }
        self = Title(annotations: service.annotations) ?? Title(name: words[(start ?? 0)...].joined(separator: "-"))
    }
}
