extension NodeStatus {
    /// A port that the router is to forward from the Internet to a Service.
    package struct Forward: Codable, Hashable, Sendable {
        /// The known values of `state`.
        package enum State: String, Sendable {
            /// The router forwards it.
            case open = "open"
            /// The router forwards it, but is behind another NAT.
            case doubleNAT = "double-nat"
            /// It is no longer wanted, and the router has not confirmed the removal.
            case closing = "closing"
            /// The router refuses it, or the annotation is wrong.
            case failed = "failed"
            /// The router has not been asked.
            case pending = "pending"
            /// `portForwarding` is off.
            case off = "off"
        }

        /// `NAMESPACE/NAME`.
        package var service: String
        /// A `State`. Stored as text, so that an older client can read the states of a newer daemon.
        package var state: String
        /// The external port, such as `443/tcp`; nil for an error in the annotation.
        package var port: String?
        /// The Service's address and port; nil likewise.
        package var target: String?
        /// The address that clients on the Internet use, if the router has named it.
        package var externalAddress: String?
        /// `PCP`, `NAT-PMP` or `UPnP`, once the router has granted it.
        package var via: String?
        /// Why it is not open and the cure, or a limitation; without a full stop.
        package var reason: String?

        /// An entry without a port.
        package init(service: String, state: State, reason: String?) {
            (self.service, self.state, self.reason) = (service, state.rawValue, reason)
        }

        /// Whether it needs a person.
        package var isFailing: Bool { [.failed, .doubleNAT].contains(State(rawValue: state)) }

        /// The entry as a sentence, without the reason and a full stop.
        package var summary: String {
            guard let port, let target else { return "\(service) asks for a port forward that lbd cannot make" }
            let from = "port \(port)" + (externalAddress.map { " of \($0)" } ?? "")
            let to = "\(service) at \(target)"
            return switch State(rawValue: state) {
            case .open: "\(from) is open to the Internet, and forwarded to \(to)"
            case .doubleNAT: "\(from) is forwarded to \(to), but may be unreachable from the Internet"
            case .closing: "\(from) may still be forwarded to \(target), as requested for \(service)"
            case .failed, .pending, .off, nil: "\(from) is not forwarded to \(to)"
            }
        }

        /// The same with the reason.
        package var sentence: String { reason.map { "\(summary): \($0)" } ?? summary }
    }
}
