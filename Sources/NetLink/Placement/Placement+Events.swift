public import Wire

extension Placement {
    /// Which of this node's interfaces gets the addresses that the node announces.
    public enum Mode: String, CaseIterable, Hashable, Sendable {
        /// None: the kernel does not know the addresses.
        case none = "none"
        /// The interface on which the node announces the address.
        case interface = "interface"
        /// An interface that lbd makes, `Message.deviceName`.
        case dummy = "dummy"
    }

    /// The interface `Message.deviceName`.
    public enum Device: Hashable, Sendable {
        /// It does not exist.
        case missing
        /// lbd made it, as its mark shows; this is its index.
        case ours(UInt32)
        /// It lacks the mark, so lbd did not make it.
        case foreign
    }

    /// What the kernel is asked to do.
    public enum Request: Hashable, Sendable {
        /// Put the address on its interface; if it is not new, extend its lifetime.
        case hold(ScopedAddress, scope: Message.Scope, isNew: Bool)
        /// Remove the address from its interface.
        case drop(ScopedAddress)
        /// Make the interface `Message.deviceName`.
        case makeDevice
        /// Remove the interface with this index, which lbd made.
        case removeDevice(UInt32)

        /// The netlink message of the request.
        public func message(sequence: UInt32) -> Message {
            switch self {
            case .hold(let holding, let scope, let isNew):
                .hold(
                    holding, scope: scope, seconds: Placement.lifetimeSeconds, replaces: !isNew, sequence: sequence)
            case .drop(let holding): .drop(holding, sequence: sequence)
            case .makeDevice: .makeDevice(sequence: sequence)
            case .removeDevice(let index): .removeDevice(index, sequence: sequence)
            }
        }
    }

    /// What happens to a placement.
    public enum Event: Hashable, Sendable {
        /// The daemon has started, and has taken the claims of the previous daemon that go on.
        case started
        /// The answer to `Directive.look`: lbd's interface, and all addresses with lbd's mark.
        case found(Device, held: Set<ScopedAddress>)
        /// All interfaces; replaces the previous ones.
        case interfaces([Interface])
        /// The node announces this address on this interface from now on.
        case take(IPAddress, on: UInt32)
        /// The node no longer announces this address on this interface.
        case release(IPAddress, on: UInt32)
        /// Whether the node answers at all, whatever it has taken.
        case answer(Bool)
        /// The kernel's answer to a request: 0 for success, or an error number (errno(3)).
        case answered(Request, code: Int32)
        /// The instant of the last `Directive.wake` has come; also harmless at any other time.
        case timer
        /// The daemon ends and another one follows: the last event.
        case keep
        /// The daemon ends for good: the last event.
        case end
    }

    /// What a placement asks of its shell, to be carried out in order.
    public enum Directive: Hashable, Sendable {
        /// Look for lbd's interface and addresses, and answer with `Event.found`.
        case look
        /// Send this request to the kernel, and pass on its answer as `Event.answered`.
        case ask(Request)
        /// Send `Event.timer` at this instant; replaces the instant asked for before.
        case wake(at: Instant)
        /// Report this problem to the user; nil if it is solved.
        case report(Problem?)
    }

    /// Why an address is not on its interface.
    public enum Problem: Hashable, Sendable {
        /// lbd's interface cannot be made; `code` is the kernel's number (errno(3)).
        case noDevice(code: Int32)
        /// Another interface has the name of lbd's.
        case foreignDevice
        /// The interface of this name has the address already, and lbd did not place it.
        case isBorne(IPAddress, on: String)
        /// The kernel has refused to put the address on the interface of this name.
        case refused(IPAddress, on: String, code: Int32)
    }
}
