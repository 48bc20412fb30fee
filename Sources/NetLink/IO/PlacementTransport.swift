public import EventLoop
internal import Glibc
public import System
public import Wire

/// Carries out a `Placement`'s directives on a netlink socket. The kernel carries out and answers a request while it is
/// being sent. The call waits only, for moments, for other processes that are changing the network.
public final class PlacementTransport {
    /// Called with the reason, in words, why addresses are not on their interfaces, whenever it changes; nil if all
    /// are.
    public var onProblem: (String?) -> Void = { _ in }
    /// Called with each request that the kernel has carried out.
    public var onDone: (Placement.Request) -> Void = { _ in }

    /// The most bytes that the kernel may queue for this socket: room for a part of a list, or an answer.
    private static let receiveBufferBytes: Int32 = 1 << 16
    /// The largest datagram of a dump.
    private static let datagramBytes = 32768
    /// The most datagrams that are read of one answer; a longer list is cut.
    private static let datagramLimit = 4096

    /// How long `settle` waits at most, and how long between two checks.
    private static let settleLimit = Duration.milliseconds(10)
    private static let settlePauseMicroseconds: UInt32 = 100

    private let loop: Loop
    private let socket: NetlinkSocket
    private var placement: Placement
    private var sequence: UInt32 = 0
    private var buffer = [UInt8](repeating: 0, count: PlacementTransport.datagramBytes)
    private var timer: Timer?
    /// The IPv6 address that was placed last; the kernel may have no route to it yet.
    private var unsettled: IPAddress?

    /// A placement of addresses as `mode` says, once it is started; `hostAddresses` go on the interface on which the
    /// node announces them.
    ///
    /// - Throws: `Errno` if the kernel gives no socket.
    public init(_ mode: Placement.Mode, hostAddresses: Set<IPAddress> = [], loop: Loop) throws(Errno) {
        self.loop = loop
        placement = Placement(mode, hostAddresses: hostAddresses)
        socket = try NetlinkSocket(groups: 0, receiveBufferBytes: Self.receiveBufferBytes)
        timer = try loop.timer { [unowned self] in handle(.timer) }
    }

    /// Whether this kernel records who placed an address, as Linux 5.18 and newer do. Without that, lbd would take the
    /// addresses that it placed for the node's own.
    public static var isSupported: Bool {
        var name = utsname()
        guard uname(&name) == 0 else { return false }
        let release = withUnsafeBytes(of: &name.release) { String(decoding: $0.prefix { $0 != 0 }, as: UTF8.self) }
        let numbers = release.split { !$0.isNumber }.prefix(2).compactMap { Int($0) }
        return numbers.count == 2 && (numbers[0], numbers[1]) >= (5, 18)
    }

    /// The addresses of Services that are on this node's interfaces, ascending.
    public var held: [IPAddress] { placement.held }

    /// Takes over the addresses that the previous daemon left, and removes those that have not been taken by now.
    public func start() { handle(.started) }

    /// Sets the interfaces; replaces the previous ones.
    public func update(interfaces: [Interface]) { handle(.interfaces(interfaces)) }

    /// Places `address`, which this node announces on the interface with this index.
    public func take(_ address: IPAddress, on index: UInt32) { handle(.take(address, on: index)) }

    /// Waits until the kernel accepts packets to the addresses just placed, since clients send as soon as they hear of
    /// them. The kernel confirms an IPv6 address before there is a route to it. A kernel thread adds the routes one
    /// after the other, mostly within 50 µs, and on a busy machine within milliseconds. The wait ends after 10 ms.
    public func settle() {
        guard let address = unsettled else { return }
        unsettled = nil
        let limit = loop.now.advanced(by: Self.settleLimit)
        while !isRouted(address), loop.now < limit { usleep(Self.settlePauseMicroseconds) }
    }

    /// Removes `address`, which this node no longer announces on the interface with this index.
    public func release(_ address: IPAddress, on index: UInt32) { handle(.release(address, on: index)) }

    /// Removes all addresses while the node does not answer, and places them again when it does.
    public func answer(_ isOn: Bool) { handle(.answer(isOn)) }

    /// Leaves all addresses to the next daemon.
    public func keep() { handle(.keep) }

    /// Removes all addresses for good.
    public func end() { handle(.end) }

    private func handle(_ event: Placement.Event) {
        for directive in placement.handle(event, at: loop.now) {
            switch directive {
            case .look: readKernelState()
            case .ask(let request): handle(.answered(request, code: perform(request)))
            case .wake(at: let instant): timer?.arm(at: instant)
            case .report(let problem): onProblem(problem.map(text))
            }
        }
    }

    /// Sends a request and returns the kernel's error number; 0 for success.
    private func perform(_ request: Placement.Request) -> Int32 {
        sequence &+= 1
        var code = EIO
        exchange(request.message(sequence: sequence)) { message in
            if message.type == Message.Kind.error { code = message.errorCode }
        } failure: {
            code = $0
        }
        if code == 0, case .hold(let holding, _, isNew: true) = request, holding.address.family == .ipv6 {
            unsettled = holding.address
        }
        if code == 0 { onDone(request) }
        return code
    }

    /// Whether packets to `address` reach this host itself; also true if the kernel cannot be asked.
    private func isRouted(_ address: IPAddress) -> Bool {
        sequence &+= 1
        var isLocal = false
        exchange(.routeRequest(to: address, sequence: sequence)) { message in
            isLocal = message.type == Message.Kind.newRoute && RouteMessage.isLocal(payload: message.payload)
        } failure: { _ in
            isLocal = true
        }
        return isLocal
    }

    private func readKernelState() {
        var device = Placement.Device.missing
        var held: Set<ScopedAddress> = []
        sequence &+= 1
        exchange(.deviceRequest(sequence: sequence)) { message in
            guard message.type == Message.Kind.newLink, let link = try? LinkMessage(payload: message.payload) else {
                return
            }
            device = link.group == Message.deviceMark ? .ours(link.index) : .foreign
        }
        sequence &+= 1
        exchange(.addressDump(sequence: sequence)) { message in
            guard message.type == Message.Kind.newAddress,
                let address = try? AddressMessage(payload: message.payload), address.isPlaced
            else { return }
            held.insert(ScopedAddress(address.prefix.address, on: address.interfaceIndex))
        }
        handle(.found(device, held: held))
    }

    /// Sends a request and gives each message of the answer to `take`; if that fails, `failure` gets the error's
    /// number.
    private func exchange(
        _ request: Message, take: (Message) -> Void, failure: (Int32) -> Void = { _ in }
    ) {
        do throws(Errno) {
            try socket.send(request.bytes)
            for _ in 0..<Self.datagramLimit {
                guard let reception = try socket.receive(into: &buffer) else { return }
                guard reception.senderPortID == 0, reception.count <= buffer.count else { continue }
                var reader = ByteReader(buffer[..<reception.count])
                while let message = try? Message.next(in: &reader) {
                    if message.sequence == request.sequence { take(message) }
                }
            }
        } catch {
            failure(error.code)
        }
    }

    private func text(_ problem: Placement.Problem) -> String {
        let name = Message.deviceName
        switch problem {
        case .noDevice(code: EOPNOTSUPP):
            return
                "this kernel does not support dummy interfaces, so lbd cannot create \(name): try `modprobe dummy`, or "
                + "set placement to interface in lbd.yaml; addresses are still announced"
        case .noDevice(let code):
            return
                "\(Errno(code, "create the interface \(name)"))\(Self.advice(code)); addresses are still announced"
        case .foreignDevice:
            return "there is an interface \(name) that lbd did not create: rename or remove it, or set placement to "
                + "interface in lbd.yaml"
        case .isBorne(let address, on: let interface):
            return "\(interface) already has \(address), which lbd did not put there: remove it"
        case .refused(let address, on: let interface, let code):
            return
                "\(Errno(code, "put \(address) on \(interface)"))\(Self.advice(code)); it is still announced"
        }
    }

    private static func advice(_ code: Int32) -> String {
        code == EPERM ? ", which needs CAP_NET_ADMIN (see placement in lbd.yaml(5))" : ""
    }
}

extension Message {
    /// errno(3) of an NLMSG_ERROR; 0 for an acknowledgement.
    fileprivate var errorCode: Int32 {
        var reader = ByteReader(payload)
        guard let number = try? reader.readNative(UInt32.self) else { return EIO }
        return -max(Int32(bitPattern: number), -Int32.max)
    }
}
