import EventLoop
import System
import Wire

/// Has the host's Avahi answer for names, by its interface on D-Bus. Each name is an entry group of its own, since a
/// collision ends a whole group. Avahi drops all of them when the connection ends.
final class Avahi {
    private static let service = "org.freedesktop.Avahi"
    /// How many names are worked on at once: the bus lets a program wait for 128 replies.
    private static let busyLimit = 32
    /// An entry group's states, from avahi-common/defs.h.
    private static let (established, collision): (Int32, Int32) = (2, 3)

    private typealias Reply = SystemBus.Message

    private let loop: Loop
    private let report: (ResponderReport) -> Void
    private var bus: SystemBus?
    private var timer: EventLoop.Timer?
    private var backoff = Backoff(first: .seconds(2), longest: .seconds(300))
    private var wanted: [String: NameRecord] = [:]
    private var groups: [String: (path: String, record: NameRecord)] = [:]
    /// The names that may differ from what is wanted, and those for which a call is under way.
    private var stale: Set<String> = []
    private var busy: Set<String> = []
    /// The names that other hosts have, until they are tried again.
    private var taken: Set<String> = []

    /// Looks for Avahi, now and whenever it starts.
    ///
    /// - Throws: `Errno` if the loop cannot add a timer.
    init(loop: Loop, report: @escaping (ResponderReport) -> Void) throws(Errno) {
        self.loop = loop
        self.report = report
        timer = try loop.timer(slack: .milliseconds(100)) { [unowned self] in bus == nil ? connect() : retryTaken() }
        timer?.arm(at: loop.now)
    }

    /// Publishes these names and no others.
    func publish(_ records: [String: NameRecord]) {
        let changed = Set(wanted.keys).union(records.keys).filter { wanted[$0] != records[$0] }
        // A node that has not heard of a new address yet contradicts it for a moment: that is tried again soon.
        if !wanted.isEmpty { backoff.reset() }
        wanted = records
        stale.formUnion(changed)
        retryTaken()
    }

    // MARK: The connection

    private func connect() {
        do throws(Errno) {
            let bus = try SystemBus(loop: loop) { [unowned self] in disconnect("D-Bus has closed the connection") }
            try bus.watch("sender='org.freedesktop.DBus',member='NameOwnerChanged',arg0='\(Self.service)'") {
                [unowned self] _ in
                backoff.reset()
                disconnect("Avahi is starting or stopping")
            }
            try bus.watch("sender='\(Self.service)',interface='\(Self.service).EntryGroup',member='StateChanged'") {
                [unowned self] in stateChanged($0)
            }
            self.bus = bus
            call("GetAPIVersion") { [unowned self] reply in
                guard let error = reply.error else { return report(.available) }
                guard error.hasSuffix(".NameHasNoOwner") else { return disconnect("Avahi does not answer: \(error)") }
                report(.unavailable("Avahi is not running; install it with `sudo apt install avahi-daemon`"))
            }
        } catch {
            disconnect("\(error); install D-Bus and Avahi with `sudo apt install avahi-daemon`")
        }
    }

    /// Begins anew after a while. No reply to an earlier call comes any more.
    private func disconnect(_ reason: String) {
        (bus, wanted, groups, stale, busy, taken) = (nil, [:], [:], [], [], [])
        timer?.arm(at: loop.now.advanced(by: backoff.next()))
        report(.unavailable(reason))
    }

    /// Calls a method of the server, or of the entry `group` at this path.
    private func call(
        _ method: String, of group: String? = nil, _ values: [SystemBus.Value] = [], then: @escaping (Reply) -> Void
    ) {
        let interface = Self.service + (group == nil ? ".Server" : ".EntryGroup")
        do {
            try bus?.call(Self.service, path: group ?? "/", interface: interface, method: method, values, then)
        } catch {
            disconnect("\(error)")
        }
    }

    // MARK: The names

    /// Takes the next step for as many names as may be worked on.
    private func work() {
        while busy.count < Self.busyLimit, let name = stale.popFirst() {
            let record = taken.contains(name) ? nil : wanted[name]
            guard record != groups[name]?.record, busy.insert(name).inserted else { continue }
            if let old = groups.removeValue(forKey: name) {
                call("Free", of: old.path) { [unowned self] in finish(name, $0.error) }
            } else if let record {
                begin(name, record)
            }
        }
    }

    /// Avahi's probes compare records of one type. So for a name without an IPv4 address, it is asked first whether a
    /// host has one under that name.
    private func begin(_ name: String, _ record: NameRecord) {
        guard !record.addresses.contains(where: { $0.family == .ipv4 }) else { return create(name, record) }
        call("ResolveHostName", record.place + [.string(name), .int32(0), .uint32(0)]) { [unowned self] reply in
            reply.error == nil ? finish(name, "\(Self.service).CollisionError") : create(name, record)
        }
    }

    private func create(_ name: String, _ record: NameRecord) {
        call("EntryGroupNew") { [unowned self] reply in
            guard reply.error == nil, case .string(let path) = reply.values.first else {
                return finish(name, reply.error ?? "no entry group")
            }
            groups[name] = (path, record)
            add(record.resourceRecords(of: name)[...], of: name, to: path)
        }
    }

    private func add(_ records: ArraySlice<[SystemBus.Value]>, of name: String, to path: String) {
        guard let first = records.first else {
            return call("Commit", of: path) { [unowned self] in finish(name, $0.error) }
        }
        call("AddRecord", of: path, first) { [unowned self] reply in
            reply.error == nil ? add(records.dropFirst(), of: name, to: path) : finish(name, reply.error)
        }
    }

    /// The calls for `name` have ended. What is wanted may have changed meanwhile.
    private func finish(_ name: String, _ error: String?) {
        busy.remove(name)
        stale.insert(name)
        guard let error else { return work() }
        error.hasSuffix(".CollisionError") ? giveWay(name) : disconnect("Avahi rejected them: \(error)")
    }

    private func stateChanged(_ signal: SystemBus.Message) {
        guard let name = groups.first(where: { $0.value.path == signal.path })?.key else { return }
        if signal.values.first == .int32(Self.established) { report(.published(name)) }
        if signal.values.first == .int32(Self.collision) { giveWay(name) }
    }

    /// Leaves `name` to the host that has it.
    private func giveWay(_ name: String) {
        if taken.isEmpty { timer?.arm(at: loop.now.advanced(by: backoff.next())) }
        taken.insert(name)
        stale.insert(name)
        work()
        report(.taken(name))
    }

    private func retryTaken() {
        stale.formUnion(taken)
        taken = []
        work()
    }
}

extension NameRecord {
    /// The first arguments of Avahi's methods: this interface, by IPv4 and IPv6.
    fileprivate var place: [SystemBus.Value] { [.int32(Int32(clamping: interfaceIndex)), .int32(-1)] }

    /// The arguments of AddRecord for each address. AddAddress would let the name be the host's own as well.
    fileprivate func resourceRecords(of name: String) -> [[SystemBus.Value]] {
        // AVAHI_PUBLISH_UNIQUE, the class IN, and the TTL of a host's name (RFC 6762 section 10).
        let (unique, internet, ttlSeconds): (UInt32, UInt16, UInt32) = (1, 1, 120)
        return addresses.map { address in
            var data = ByteWriter()
            switch address {
            case .v4(let address): data.write(address)
            case .v6(let address): data.write(address)
            }
            // A or AAAA.
            let type: UInt16 = address.family == .ipv4 ? 1 : 28
            return place + [
                .uint32(unique), .string(name), .uint16(internet), .uint16(type), .uint32(ttlSeconds),
                .bytes(data.bytes),
            ]
        }
    }
}
