import EventLoop
import FeatureAPI
internal import Glibc
import Model
import NetLink
import Netfilter
import Reporting
import System
import Wire

/// The feature that makes announced addresses answer ping: it keeps the `Table` up to date. The kernel answers, so no
/// request reaches the daemon.
package final class PingResponder: Feature {
    /// The name of its nftables table, which outlives the process.
    package static let tableName = Table.name
    /// How often it checks that the table is still there.
    private static let checkPeriod = Duration.seconds(5)
    /// How long the previous daemon's addresses stay, so that this one has time to list the Services.
    private static let inheritedLifetime = Duration.seconds(10)
    /// The longest pause between two tables.
    private static let pauseLimit = Duration.seconds(2)

    private unowned let host: any FeatureHost
    private let worker: Worker
    private let kernel = KernelTable(Table.name, isOwned: false)
    /// These answer already. Without them a plain host needs no table, and so no conntrack.
    private let placed: Set<IPAddress>
    private var inherited: Set<IPAddress> = []
    private var targets: Targets
    private var isOutdated = true
    /// Whether the worker is at work, or the pause after that lasts.
    private var isBusy = true
    private var hasComplained = false
    private var pause: Timer?
    private var check: Timer?
    private var expiry: Timer?

    /// Takes over the previous daemon's table. `hostAddresses` are those of lbd.yaml.
    package init(host: any FeatureHost, hostAddresses: [IPAddress]) throws(Errno) {
        self.host = host
        placed = PlacementTransport.isSupported ? Set(hostAddresses) : []
        targets = Targets(among: host.view.networks)
        worker = try Worker(loop: host.loop)
        pause = try host.loop.timer { [unowned self] in resume() }
        check = try host.loop.timer(slack: .seconds(1)) { [unowned self] in checkAndInstallTable() }
        expiry = try host.loop.timer { [unowned self] in
            (inherited, isOutdated) = ([], true)
            install()
        }
        worker.run { [kernel] in
            kernel.readInherited(set: Table.setName)
        } completion: { [unowned self] in
            inherited = $0
            if !inherited.isEmpty { expiry?.arm(at: self.host.loop.now.advanced(by: Self.inheritedLifetime)) }
            resume()
        }
    }

    /// Updates the announced addresses, and this node's own.
    package func update(_ changes: Set<ViewPart>) {
        if changes.contains(.announced) { isOutdated = true }
        if changes.contains(.networks), case let fresh = Targets(among: host.view.networks), fresh != targets {
            (targets, isOutdated) = (fresh, true)
        }
        install()
    }

    /// Removes the table, unless the next daemon takes it over.
    package func stop(isRestart: Bool) {
        if !isRestart { kernel.stop() }
    }

    private func resume() {
        isBusy = false
        install()
    }

    private func checkAndInstallTable() {
        // Otherwise the worker arms the timer when it is done.
        guard !isBusy else { return }
        check?.arm(at: host.loop.now.advanced(by: Self.checkPeriod))
        if kernel.isFlushed { isOutdated = true }
        install()
    }

    private func install() {
        // A node that leaves goes on answering the clients that have not heard of the new owner yet.
        guard isOutdated, !isBusy, case let view = host.view, view.phase != .leaving else { return }
        (isOutdated, isBusy) = (false, true)
        let (began, serial) = (host.loop.now, host.loop.monotonicMicroseconds)
        worker.run { [kernel, announced = view.announced, inherited, placed, targets] in
            let table = Table(
                addresses: announced.union(inherited).subtracting(placed), targets: targets, serial: serial)
            return Result { () throws(Errno) in try kernel.replace(by: table.ruleset) }
        } completion: { [unowned self] (result: Result<Void, Errno>) in
            if case .failure(let error) = result, !hasComplained {
                hasComplained = true
                let cure =
                    error.code == EPERM
                    ? "Give lbd CAP_NET_ADMIN, as its unit does"
                    : "Use a kernel with nftables, NAT and conntrack zones; if it was upgraded since the boot, reboot"
                host.report.notify("\(error): addresses do not answer ping on this node. \(cure)", .cannotAnswerPing)
            }
            let now = host.loop.now
            // While thousands of Services arrive, nftables is left to other programs most of the time.
            pause?.arm(at: now.advanced(by: min(began.duration(to: now) * 4, Self.pauseLimit)))
            if kernel.isInstalled { check?.arm(at: now.advanced(by: Self.checkPeriod)) } else { check?.disarm() }
        }
    }
}
