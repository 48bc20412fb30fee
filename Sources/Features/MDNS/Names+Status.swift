import KubeWatch
import Model
import Wire

/// What `lbd status` says about names.
extension Names {
    /// How many missing names are explained one by one.
    private static let noteLimit = 20
    /// Nodes learn of a new address at different moments, so a short conflict is normal.
    private static let conflictGrace = Duration.seconds(10)

    /// Adds the names of `service` that are answered for, and has its links use them.
    func describe(_ service: inout Overview.Service) {
        let key = ObjectKey(namespace: service.namespace, name: service.name)
        let entries = (table?.entries[key] ?? []).filter { responder.answers($0.name) }
        guard let first = entries.first, !responder.channels.isEmpty else { return }
        service.names = entries.map(\.name)
        let link = { (name: String, url: String?) in
            url.map { Overview.Link(title: String(name.dropLast(".local".count)), url: $0) }
        }
        // An Ingress controller has no page under its own name.
        let hosts = entries.compactMap { link($0.name, $0.ingressURL) }
        service.links = hosts.isEmpty ? link(first.name, first.url).map { [$0] } : hosts
    }

    /// Why names are missing. These are no problems: the Services work without.
    func notes(at now: Instant) -> [String] {
        if isOutdated { return ["this node leaves the .local names to the others until it reaches the API server"] }
        let omissions = table?.omissions ?? []
        var notes = omissions.prefix(Self.noteLimit).map { $0.text(leaseNamespace: leaseNamespace) }
        func add(_ names: [String]?, _ text: (_ list: String) -> String) {
            guard let names, !names.isEmpty else { return }
            let more = names.count > 3 ? " and \(names.count - 3) more" : ""
            notes.append(text(names.prefix(3).joined(separator: ", ") + more))
        }
        add(omissions.dropFirst(Self.noteLimit).map(\.name)) { "also not published: \($0)" }
        add(responder.conflicts(since: now.advanced(by: .zero - Self.conflictGrace))) {
            "this node does not answer for \($0), because another host contradicts it: check that all nodes reach "
                + "the API server"
        }
        add(table?.crowded) {
            "no .local names in the namespace \($0): there are more than \(NameTable.limit) Services"
        }
        add(table?.cut) {
            "not all .local names of \($0) are published: the limit is \(NameTable.objectLimit) for a Service or a "
                + "route, and \(NameTable.limit) in all; remove some"
        }
        return notes
    }
}
