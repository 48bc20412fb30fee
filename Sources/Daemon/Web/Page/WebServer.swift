import Config
import EventLoop
internal import Glibc
import HTTP
import Reporting
import System
import Wire

/// Serves the page, the metrics and the status by HTTP. The `Worker` makes the answers, so that no client delays the
/// loop. What was made for one client serves all for a second, so that many clients cost no more than one.
package final class WebServer {
    private static let freshTime = Duration.seconds(1)
    /// An answer is kept at least this many times as long as it took to make, which limits the CPU load with thousands
    /// of Services.
    private static let share: Int64 = 5
    /// How often a port that is taken is tried again. MetalLB's speakers use the same.
    private static let retryPeriod = Duration.seconds(30)

    /// What an answer consists of.
    private struct Contents: Sendable {
        var type: String
        var body: [UInt8]
        /// The ETag: a hash of the body.
        var tag: String

        init(_ type: String, _ text: String) {
            self.type = type
            body = Array(text.utf8)
            tag = "\"\(String(stableHash(body), radix: 16))\""
        }
    }

    /// An answer for all clients that ask for the same.
    private struct Kept {
        var response: Response
        var tag: String
        var until: Instant
    }

    private let settings: Configuration.Metrics
    private let loop: Loop
    private let report: Reporter
    private let names: Set<String>
    private let networks: () -> (own: [Prefix], pods: [Prefix], mdns: [Prefix])
    private let served: () -> [IPAddress]
    private let worker: Worker
    private let figures: () -> @Sendable () -> Figures
    private let history: () -> [HistoryEntry]
    private var server: Server?
    private var timer: EventLoop.Timer?
    private var sweeper: EventLoop.Timer?
    /// The address by which people reach this node; nil while it has none.
    package var ownAddress: IPAddress? { didSet { publishURL() } }
    private var lastProblem: String?
    private var kept: [Visitors.Verdict: Kept] = [:]
    /// The requests for each answer that is being made.
    private var waiting: [Visitors.Verdict: [(Kept) -> Void]] = [:]
    private var visitors: (value: Visitors, until: Instant)?

    /// Listens as `settings` say, as soon as the port is free. `networks` are those whose hosts may ask, and `served`
    /// the addresses that this node announces. What `figures` returns is called by the `worker`.
    ///
    /// - Throws: `Errno` if the loop cannot add a timer.
    package init(
        _ settings: Configuration.Metrics, node: String, loop: Loop, worker: Worker, report: Reporter,
        networks: @escaping () -> (own: [Prefix], pods: [Prefix], mdns: [Prefix]), served: @escaping () -> [IPAddress],
        figures: @escaping () -> @Sendable () -> Figures, history: @escaping () -> [HistoryEntry]
    ) throws(Errno) {
        self.settings = settings
        self.loop = loop
        self.worker = worker
        self.report = report
        self.networks = networks
        self.served = served
        self.figures = figures
        self.history = history
        names = HostNames.all(node: node)
        timer = try loop.timer { [unowned self] in open() }
        sweeper = try loop.timer(slack: .seconds(1)) { [unowned self] in sweep() }
        open()
    }

    private func open() {
        do throws(Errno) {
            server = try listen()
            if lastProblem != nil {
                report.inform("the web page and metrics are now served on port \(settings.address.port)")
            }
            lastProblem = nil
            publishURL()
        } catch {
            let text =
                "\(error): the web page and metrics are unavailable; trying again (to use another port, set "
                + "metrics.listen in lbd.yaml)"
            if text != lastProblem { report.warn(text, .webPortUnusable) }
            lastProblem = text
            timer?.arm(at: loop.now.advanced(by: Self.retryPeriod))
        }
    }

    private func publishURL() {
        let address = settings.address.address.rawValue == 0 ? ownAddress : settings.address.address
        report.page = server == nil ? nil : address.map { "http://\(SocketAddress($0, port: settings.address.port))/" }
    }

    private func listen() throws(Errno) -> Server {
        do throws(Errno) {
            return try serve(at: settings.address)
        } catch {
            // A kernel without IPv6.
            guard error.code == EAFNOSUPPORT, !settings.isOpen else { throw error }
            return try serve(at: SocketAddress(.v4(IPv4Address(rawValue: 0)), port: settings.address.port))
        }
    }

    private func serve(at address: SocketAddress) throws(Errno) -> Server {
        try Server(at: address, loop: loop) { [unowned self] request, reply in answer(request, reply) }
    }

    // MARK: Answers

    private func answer(_ request: Request, _ reply: @escaping (Response) -> Void) {
        let verdict = currentVisitors.verdict(for: request)
        if case .refused(let status, let text) = verdict {
            let allow = status == 405 ? [(name: "Allow", value: "GET, HEAD")] : []
            let headers = Self.headers(type: "text/plain; charset=utf-8") + allow
            return reply(Response(status, headers: headers, body: Array((text + "\n").utf8)))
        }
        find(verdict) { answer in
            let isKnown = request.knownTag == answer.tag
            reply(isKnown ? Response(304, headers: [(name: "ETag", value: answer.tag)], body: []) : answer.response)
        }
    }

    /// Calls `then` with the answer that is kept, or else once it is made.
    private func find(_ verdict: Visitors.Verdict, then: @escaping (Kept) -> Void) {
        if let known = kept[verdict], known.until > loop.now { return then(known) }
        waiting[verdict, default: []].append(then)
        guard waiting[verdict]?.count == 1 else { return }
        let start = loop.now
        worker.run(contents(for: verdict)) { [weak self] contents in self?.keep(contents, for: verdict, since: start) }
    }

    private func keep(_ contents: Contents, for verdict: Visitors.Verdict, since start: Instant) {
        let response =
            kept[verdict].flatMap { $0.tag == contents.tag ? $0.response : nil }
            ?? Response(
                200,
                headers: Self.headers(type: contents.type) + [
                    (name: "ETag", value: contents.tag), (name: "Content-Security-Policy", value: PageAssets.policy),
                ], body: contents.body)
        let now = loop.now
        let pause = max(Self.freshTime, start.duration(to: now).scaled(Self.share))
        let fresh = Kept(response: response, tag: contents.tag, until: now.advanced(by: pause))
        kept[verdict] = fresh
        sweeper?.arm(at: fresh.until)
        for then in waiting.removeValue(forKey: verdict) ?? [] { then(fresh) }
    }

    /// A closure that builds an answer from a copy of the present state.
    private func contents(for verdict: Visitors.Verdict) -> @Sendable () -> Contents {
        let figures = figures()
        switch verdict {
        case .metrics: return { Contents("text/plain; version=0.0.4; charset=utf-8", figures().text) }
        case .status: return { Contents("application/json", Console.json(figures().status.withShortMessages) + "\n") }
        case .page, .refused:
            let (history, port, now) = (history(), settings.address.port, WallClock.now)
            return {
                let figures = figures()
                let page = Page(
                    status: figures.status, history: history, port: port, now: now, shortage: figures.shortage,
                    availability: figures.availability, usesNames: verdict == .page(usesNames: true))
                return Contents("text/html; charset=utf-8", page.html)
            }
        }
    }

    private static func headers(type: String) -> [(name: String, value: String)] {
        [
            (name: "Content-Type", value: type), (name: "Cache-Control", value: "no-cache"),
            (name: "X-Content-Type-Options", value: "nosniff"), (name: "Referrer-Policy", value: "no-referrer"),
        ]
    }

    /// Gives the memory back once nobody asks any more.
    private func sweep() {
        let now = loop.now
        kept = kept.filter { $0.value.until > now }
        if let visitors, visitors.until <= now { self.visitors = nil }
        if let next = kept.values.map(\.until).min() { sweeper?.arm(at: next) }
    }

    private var currentVisitors: Visitors {
        if let visitors, visitors.until > loop.now { return visitors.value }
        let (own, pods, mdns) = networks()
        let fresh = Visitors(
            networks: settings.isOpen ? nil : own + pods, addresses: Set(own.map(\.address) + served()), names: names,
            mdnsNetworks: mdns)
        visitors = (fresh, loop.now.advanced(by: Self.freshTime))
        sweeper?.arm(at: loop.now.advanced(by: Self.freshTime))
        return fresh
    }
}
