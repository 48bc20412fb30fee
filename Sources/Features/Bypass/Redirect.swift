import Netfilter
import Wire

/// The state of a connection that was redirected from a pod's own address, in its conntrack mark.
///
/// A proxy keeps such a connection in its pool, and would reach the wrong pod by it for as long as it is in use. So it
/// is reset when the pod is back, but not in the middle of a request. A segment with the flag PSH counts as data.
struct Redirect: OptionSet, Hashable, Sendable {
    /// What a sweep does to a connection.
    enum Step: Hashable {
        /// Clear `answered`, and set these bits.
        case watch(Redirect)
        /// Set `closing`, and make the client send.
        case close
        /// Delete its entry. If the client has missed the reset, the pod itself sends the next one.
        case delete
    }

    let rawValue: UInt32

    /// Set by the table `lbd`. It has several bits, so that no mark of another program looks like it.
    static let redirected = Redirect(rawValue: 0x106C)
    /// The client has sent data or closed its window, and the server has sent no data since.
    static let asked = Redirect(rawValue: 0x0800)
    /// The server has sent data since the last sweep.
    static let answered = Redirect(rawValue: 0x0400)
    /// It is never idle from one sweep to the next. Its next request is reset before the server gets it.
    static let overdue = Redirect(rawValue: 0x0200)
    /// The client's next segment is reset.
    static let closing = Redirect(rawValue: 0x0100)

    /// The next step for a connection whose pod is back.
    func step(isOverdue: Bool) -> Step {
        contains(.closing)
            ? .delete : isDisjoint(with: [.asked, .answered]) ? .close : .watch(isOverdue ? .overdue : [])
    }
}

extension Ruleset {
    /// The table that keeps each `Redirect` up to date, and resets the connections.
    static func redirects(_ family: AddressFamily) -> Ruleset {
        func has(_ bits: Redirect, without others: Redirect = []) -> [Statement] {
            let wanted = bits.union(.redirected)
            return [
                .match(.connectionMark, wanted.rawValue.nativeBytes, mask: wanted.union(others).rawValue.nativeBytes)
            ]
        }
        let tcp = Statement.match(.transport, [Destination.Transport.tcp.rawValue])
        let (request, reply) = ([tcp, .match(.direction, [0])], [tcp, .match(.direction, [1])])
        let data = Statement.match(.tcpFlags, [0x08], mask: [0x08])
        let rules: [[Statement]] = [
            has(.closing) + request + [.withoutSYN, .reset],
            has(.overdue, without: .asked) + request + [data, .reset],
            has([]) + request + [data, .markConnection(set: Redirect.asked.rawValue)],
            has([]) + request + [.match(.tcpWindow, [0, 0]), .markConnection(set: Redirect.asked.rawValue)],
            has([]) + reply + [data, .markConnection(set: Redirect.answered.rawValue, clear: Redirect.asked.rawValue)],
        ]
        // Before the DNAT, as the resets of the table `lbd` are.
        return Ruleset(
            family: family,
            chains: [
                Chain(name: "prerouting", base: .init(hook: .prerouting, priority: -150), rules: rules),
                Chain(name: "output", base: .init(hook: .output, priority: -150), rules: rules),
            ])
    }
}
