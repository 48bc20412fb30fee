import Model
import Wire

/// What `lbd status` prints for people: what is wrong, and a line for each Service. While all is well, ten Services fit
/// a terminal of 24 lines and 80 columns.
package enum StatusSummary {
    private static let width: Int = 80
    /// The most incidents, Services, and names in the line about routes.
    private static let (incidentLimit, serviceLimit, nameLimit): (Int, Int, Int) = (10, 200, 6)

    /// The whole text.
    package static func text(of status: NodeStatus) -> String {
        let parts: [[String]] = [
            StatusTable.head(status), incidents(status, limit: incidentLimit, width: width), remarks(status),
            StatusTable.hostAddresses(status), services(status) + totals(status), StatusTable.others(status),
            StatusTable.forwards(status), ["For nodes, pools, names and other details, run: lbd status --all"],
        ]
        return parts.filter { !$0.isEmpty }.map { $0.joined(separator: "\n") }.joined(separator: "\n\n")
    }

    /// Each incident with its advice.
    static func incidents(_ status: NodeStatus, limit: Int, width: Int) -> [String] {
        let all: [Incident] = status.incidents ?? []
        let more: [String] = all.count > limit ? ["And \(Words.count(all.count - limit, "other incident"))."] : []
        return all.prefix(limit).flatMap { incident -> [String] in
            TextTable.wrapped(incident.text, width: width)
                + (incident.advice.map { TextTable.wrapped($0, firstIndent: 2, width: width) } ?? [])
                + (incident.command.map { ["    \(printable($0))"] } ?? [])
        } + more
    }

    private static func remarks(_ status: NodeStatus) -> [String] {
        let apps: [NodeStatus.App] = status.distinctApps.filter { $0.state != .up }
        var lines: [String] = []
        if let headline = status.headline, headline.state == .up, status.incidents == nil {
            lines = ["\(headline.text)."]
        }
        let unknown: [String] = apps.filter { $0.state == .unknown && $0.suppression == nil }.map(\.name)
        if !unknown.isEmpty { lines.append("Not known to be up: \(Words.list(unknown)). See lbd doctor.") }
        for reason in [NodeStatus.Suppression.starting, .maintenance] {
            let names: [String] =
                (status.nodes ?? []).filter { $0.suppression == reason }.map(\.name)
                + apps.filter { $0.suppression == reason }.map(\.name)
            if !names.isEmpty {
                lines.append("\(Words.list(names)) \(names.count == 1 ? "is" : "are") \(reason.words).")
            }
        }
        lines += (status.otherProblems + status.otherFailures).map { "Problem: \($0)" }
        lines += (status.trafficWarnings ?? []).map { "Warning: \($0)" } + status.allNotes.map { "Note: \($0)" }
        return lines.flatMap { TextTable.wrapped($0, width: width) }
    }

    private static func services(_ status: NodeStatus) -> [String] {
        if let lines = StatusTable.lackOfServices(status) { return lines }
        let apps = Dictionary<String, NodeStatus.App>((status.apps ?? []).map { ($0.object, $0) }) { $1 }
        let all: [Overview.Service] = status.services
        let ranked = all.count > serviceLimit ? all.filter { $0.outage != nil } + all.filter { $0.outage == nil } : all
        let shown: ArraySlice<Overview.Service> = ranked.prefix(serviceLimit)
        var rows: [[String]] = shown.map { service in
            let key: String = "\(service.namespace)/\(service.name)"
            let state: NodeStatus.Health = service.outage.map { $0.isDown ? .down : .unknown } ?? .up
            let (app, first) = (apps["Service \(key)"], service.addresses.first)
            return [
                key, first?.address ?? "none", first.map(StatusTable.owner) ?? "none", app?.name ?? service.name,
                app.flatMap { $0.state == .up ? nil : $0.suppression?.rawValue } ?? (app?.state ?? state).rawValue,
            ]
        }
        let titles: [String] = ["SERVICE", "ADDRESS", "OWNER", "APP", "STATE"]
        let widths: [Int] = titles.indices.map { column in
            rows.reduce(titles[column].count) { max($0, $1[column].count) }
        }
        // The two names are cut, since long ones would take two lines each.
        let room: Int = max(24, width - widths[1] - widths[2] - widths[4] - 2 * (titles.count - 1))
        let appWidth: Int = min(widths[3], max(room - widths[0], room * 2 / 5))
        for (column, limit) in [(0, room - appWidth), (3, appWidth)] {
            for index in rows.indices where rows[index][column].count > limit {
                rows[index][column] = rows[index][column].prefix(limit - 1) + "…"
            }
        }
        var table = TextTable(titles: titles, width: width)
        table.rows = zip(rows, shown).map { row, service in
            // The incident has the cause of an outage.
            let app: NodeStatus.App? = apps["Service \(service.namespace)/\(service.name)"]
            let isExplained: Bool =
                app.map { $0.incident != nil } ?? (service.outage?.isDown == true && status.incidents != nil)
            let remark: String? = isExplained ? nil : service.problem ?? service.outage?.cause
            return TextTable.Row(cells: row.map { [$0] }, remark: remark)
        }
        return table.lines + (all.count > shown.count ? ["And \(all.count - shown.count) more."] : [])
    }

    /// A line about the routes, and one about BGP.
    private static func totals(_ status: NodeStatus) -> [String] {
        let routed: [String] = (status.apps ?? []).filter { !$0.isService && $0.service != nil }.map(\.name)
        let failing: [NodeStatus.Peer] = status.peers.filter { $0.state != "Established" }
        var lines: [String] = routed.isEmpty ? [] : ["Behind routes: \(Words.list(routed, limit: nameLimit))"]
        if !status.peers.isEmpty {
            lines.append("BGP sessions: \(status.peers.count - failing.count) of \(status.peers.count) up")
        }
        lines += failing.map { "Router \($0.address): \($0.lastError ?? $0.state)" }
        return lines.flatMap { TextTable.wrapped($0, width: width) }
    }
}
