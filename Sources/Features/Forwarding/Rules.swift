import Model
import Wire

/// Checks kube-proxy's rules of one family, by their chain in nftables and by connections to a ClusterIP. What counts
/// is whether such a connection is translated, since its pod may well be dead or refuse this node.
struct Rules {
    /// How long kube-proxy may take to write the rules for a new Service.
    private static let syncTime = Duration.seconds(10)

    let family: AddressFamily
    /// The ClusterIP to try. It stays the same while it exists, so it is rarely new to kube-proxy.
    private var target: (address: SocketAddress, since: Instant)?
    /// In how many readings in a row the chain was missing; nil unless it has been seen.
    private var missing: Int?
    /// How many attempts in a row were not translated.
    private var failures = 0
    private var pausedUntil = Instant.zero

    init(family: AddressFamily) { self.family = family }

    var diagnosis: Diagnosis? {
        missing == DataPathChecker.faultThreshold
            ? .noRules : failures >= DataPathChecker.faultThreshold ? .untranslated : nil
    }

    mutating func updateTarget(_ targets: Targets, at now: Instant) {
        if let target, targets.clusterIPs.contains(target.address) { return }
        target = targets.clusterIPs.first { $0.address.family == family }.map { ($0, now) }
    }

    /// Returns the ClusterIP to try next. `isSuspected` says that clients' packets are not translated.
    mutating func evaluate(_ reading: Reading, isSuspected: Bool, at now: Instant) -> SocketAddress? {
        let isTranslated = target.flatMap {
            reading.outcomes[$0.address] == .accepted ? true : reading.translations[$0.address]
        }
        if reading.hasRules[family] == true {
            missing = 0
        } else if isTranslated == true || reading.hasRules[family] == nil {
            // kube-proxy may have changed to iptables-legacy, whose rules nftables does not show.
            missing = nil
        } else if let count = missing, count < DataPathChecker.faultThreshold {
            missing = reading.isProxyHealthy ? count + 1 : 0
        }
        let isDue = target.map { now >= max(pausedUntil, $0.since.advanced(by: Self.syncTime)) } ?? false
        let begins = isSuspected && isDue
        if begins { pausedUntil = now.advanced(by: DataPathChecker.pause) }
        if isTranslated == true || (!reading.isProxyHealthy && failures < DataPathChecker.faultThreshold) {
            failures = 0
        } else if isTranslated == nil {
            failures = max(failures - 1, 0)
        } else if missing ?? 0 == 0 {
            // The excess outlasts a result that is late.
            failures = min(failures + 1, 2 * DataPathChecker.faultThreshold)
        }
        return begins || failures > 0 || missing ?? 0 >= DataPathChecker.faultThreshold - 1 ? target?.address : nil
    }
}
