extension NodeStatus {
    /// The state of an app or a node.
    package enum Health: String, Codable, Hashable, Sendable {
        case up = "up", down = "down", unknown = "unknown"

        /// A state of a newer daemon is read as `unknown`.
        package init(from decoder: any Decoder) throws {
            self = Health(rawValue: try decoder.singleValueContainer().decode(String.self)) ?? .unknown
        }
    }

    /// Why an app or a node raises no alarm.
    package enum Suppression: String, Codable, Hashable, Sendable {
        /// The app has not been up yet, or the whole cluster has just booted.
        case starting = "starting"
        /// The node, or that of the app, was cordoned or has announced its shutdown.
        case maintenance = "maintenance"
        /// The app has the annotation `lbd.io/monitor: "false"`.
        case unmonitored = "unmonitored"
        /// A reason of a newer daemon.
        case other = "other"

        /// Reads an unknown reason as `other`.
        package init(from decoder: any Decoder) throws {
            self = Suppression(rawValue: try decoder.singleValueContainer().decode(String.self)) ?? .other
        }

        /// The reason as people read it.
        package var words: String {
            switch self {
            case .starting: "starting"
            case .maintenance: "in maintenance"
            case .unmonitored: "not monitored"
            case .other: "down as expected"
            }
        }
    }

    /// One way to reach an app: a LoadBalancer Service, a host and backend of a route, or a host address. Entries with
    /// the same name belong to the same app.
    package struct App: Codable, Hashable, Sendable {
        /// What every outlet calls it.
        package var name: String
        /// The kind and name of what it is reached by, such as `Ingress home/immich`.
        package var object: String
        /// The Service whose pods run it, as `NAMESPACE/NAME`.
        package var service: String?
        /// Whether clients reach it.
        package var state: Health = .up
        /// Why it is not up, in a few words.
        package var reason: String?
        /// The `id` of the incident that it is down with.
        package var incident: String?
        /// Why it raises no alarm; nil if it would. Only `unmonitored` is also set while the app is up.
        package var suppression: Suppression?
        /// The link of its tile; nil if it has no tile, and empty while it has no address.
        package var url: String?
        /// For the page alone: the link for visitors who cannot resolve names in `.local`, if that is another.
        package var urlByAddress: String?
        /// For the page alone: an emoji, or its initials.
        package var mark: String = ""

        private enum CodingKeys: CodingKey { case name, object, service, state, reason, incident, suppression, url }

        /// An app that is up, and has no tile.
        package init(name: String, object: String, service: String? = nil) {
            (self.name, self.object, self.service) = (name, object, service)
        }

        /// Whether it is down, and that is not expected.
        package var isAlarming: Bool { state == .down && suppression == nil }

        /// Whether it is reached by a Service of its own.
        package var isService: Bool { object.hasPrefix("Service ") }
    }

    /// The state of a node.
    package struct NodeHealth: Codable, Hashable, Sendable {
        /// Its name.
        package var name: String
        /// Whether its pods can serve.
        package var state: Health
        /// What is wrong with it or its lbd, in a few words.
        package var reason: String?
        /// Why it raises no alarm; nil if it would.
        package var suppression: Suppression?

        /// An entry with these fields.
        package init(name: String, state: Health, reason: String?) {
            (self.name, self.state, self.reason) = (name, state, reason)
        }
    }

    /// Each app once, in the order of `apps`, with the entry that has its worst state.
    package var distinctApps: [App] {
        var (distinct, places): ([App], [String: Int]) = ([], [:])
        for app in apps ?? [] {
            if let place = places[app.name] {
                if app.state != .up, distinct[place].state != .down { distinct[place] = app }
            } else {
                places[app.name] = distinct.count
                distinct.append(app)
            }
        }
        return distinct
    }

    /// Which apps are unexpectedly down, such as "Jellyfin and Pi-hole are down"; nil if none is.
    package var appsDown: String? {
        let names: [String] = distinctApps.filter(\.isAlarming).map(\.name)
        let count: Int = names.count + (moreAppsDown ?? 0)
        return names.isEmpty ? nil : "\(Words.appsAre(names, count: count)) down"
    }

    /// The worst state of the monitored apps, in a few words; nil if there are none.
    package var headline: (text: String, state: Health)? {
        if let appsDown { return (appsDown, .down) }
        let all: [App] = distinctApps
        let monitored: [App] = all.filter { $0.suppression != .unmonitored }
        let unknown: [String] = monitored.filter { $0.state == .unknown && $0.suppression == nil }.map(\.name)
        if !unknown.isEmpty { return ("\(Words.appsAre(unknown)) not known to be up", .unknown) }
        if let reason = monitored.lazy.compactMap(\.suppression).first {
            let names: [String] = monitored.filter { $0.suppression == reason }.map(\.name)
            return ("\(Words.appsAre(names)) \(reason.words)", .unknown)
        }
        guard !monitored.isEmpty else { return nil }
        return (all.allSatisfy { $0.state == .up } ? "All apps are up" : "All monitored apps are up", .up)
    }

    /// The names of the apps by the object that they are reached by.
    package var appNames: [String: [String]] {
        Dictionary(grouping: apps ?? [], by: \.object).mapValues { $0.map(\.name) }
    }

    /// The `problems` that no incident explains.
    package var otherProblems: [String] {
        let explained = Set<String>((incidents ?? []).flatMap(\.details))
        return problems.filter { !explained.contains($0) }
    }

    /// What goes wrong with the bypass or with rescheduling, for the nodes without an incident.
    package var otherFailures: [String] {
        let nodes = Set<String>((incidents ?? []).compactMap(\.node))
        let skipped = bypasses?.filter { $0.state == Bypass.State.skipped.rawValue && !nodes.contains($0.node) }
        let stuck = rescheduling?.filter { $0.isFailing && !nodes.contains($0.node) }
        return (skipped ?? []).map(\.sentence) + (stuck ?? []).map(\.sentence)
    }
}
