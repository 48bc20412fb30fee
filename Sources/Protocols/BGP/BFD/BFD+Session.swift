public import Wire

extension BFD {
    /// One side of BFD with a router (RFC 5880 section 6.8), in asynchronous mode and without echo. Demand mode is
    /// refused: a peer that asks for it still gets packets, and ignores them.
    public struct Session: Sendable {
        /// The shortest time between two packets while the session is not up (section 6.8.3).
        private static let slowInterval = Duration.seconds(1)
        /// How many packets ask the peer to wait for the next session: one may be lost.
        private static let farewellCount = 3

        private enum Mode: Hashable {
            case stopped
            case running
            case stopping(until: Instant)
        }

        /// The session's settings.
        public let settings: Settings
        /// How many packets were malformed, not authentic, from too far away, or of another session.
        public private(set) var droppedCount: UInt64 = 0
        /// The session's state (bfd.SessionState).
        public private(set) var state = State.down
        /// Why `state` last changed (bfd.LocalDiag).
        public private(set) var diagnostic = Diagnostic.none

        private let discriminator: UInt32
        /// Whether it continues a session that the peer still considers up.
        private var isSuccessor = false
        private var mode = Mode.stopped
        private var remote = Remote()
        /// Whether packets ask the peer for an answer; false again once that has come.
        private var isPolling = false
        private var sequence: UInt32?
        private var sentAt: Instant?
        private var sendAt: Instant?
        /// The interval that `sendAt` was computed from.
        private var pace: Duration?
        private var detectAt: Instant?
        private var lastWake: Instant?

        /// A stopped session. `discriminator` tells it apart from others of this node; it must be random and not 0.
        public init(_ settings: Settings, discriminator: UInt32) {
            self.settings = settings
            self.discriminator = max(discriminator, 1)
        }

        /// A stopped session that will continue the one that left `handover`.
        public init(_ settings: Settings, after handover: Handover) {
            self.init(settings, discriminator: handover.discriminator)
            remote = Remote(discriminator: handover.peerDiscriminator)
            sequence = handover.sequence
            isSuccessor = true
        }

        /// What a successor needs to continue this session; nil unless it is up.
        public var handover: Handover? {
            guard state == .up else { return nil }
            return Handover(
                discriminator: discriminator, peerDiscriminator: remote.discriminator, sequence: sequence)
        }

        /// How long the peer may be silent before it counts as lost (section 6.8.4); nil until it was heard.
        public var detectionTime: Duration? {
            guard let interval = remote.transmitInterval else { return nil }
            return max(interval, settings.receiveInterval) * Int(remote.detectMultiplier)
        }

        /// The time between two packets of this side, before it is shortened at random; nil if the peer wants no
        /// packets.
        public var transmitInterval: Duration? {
            guard remote.receiveInterval > .zero else { return nil }
            return max(desiredInterval, remote.receiveInterval)
        }

        /// Handles an event and returns what to do about it.
        public mutating func handle(_ event: Event, at now: Instant, using rng: inout PRNG) -> [Directive] {
            var directives: [Directive] = []
            noticeStop(at: now)
            switch event {
            case .start:
                guard mode == .stopped else { break }
                mode = .running
                change(to: .down, .none, at: now, &directives)
                if isSuccessor { resume(at: now, &directives) }
                schedule(at: now)
            case .stop: stop(at: now, &directives)
            case .handOver(let gap): leave(for: gap, at: now, using: &rng, &directives)
            case .received(let bytes, let hopLimit): receive(bytes, hopLimit, at: now, using: &rng, &directives)
            case .timer: lastWake = nil
            }
            act(at: now, using: &rng, &directives)
            return directives
        }

        /// A timer this late means that the process was stopped or starved. The peer's packets from that time still
        /// wait to be read, and must be handled before the peer is given up.
        private mutating func noticeStop(at now: Instant) {
            guard let lastWake, let detectAt, let detectionTime else { return }
            let interval = detectionTime / Int(remote.detectMultiplier)
            guard lastWake.duration(to: now) > interval else { return }
            self.lastWake = nil
            self.detectAt = max(detectAt, now.advanced(by: interval))
        }

        private mutating func stop(at now: Instant, _ directives: inout [Directive]) {
            guard mode == .running else {
                if mode == .stopped { directives.append(.report(.ended)) }
                return
            }
            let heardBy = (transmitInterval ?? .zero) * Int(settings.detectMultiplier)
            mode = .stopping(until: now.advanced(by: max(heardBy, Self.slowInterval)))
            change(to: .adminDown, .administrativelyDown, at: now, &directives)
            schedule(at: now)
        }

        /// A peer that considers the session up takes Init for a sign of life, and its answer brings this side up
        /// (section 6.8.6). Without an answer the session begins anew.
        private mutating func resume(at now: Instant, _ directives: inout [Directive]) {
            isSuccessor = false
            change(to: .initializing, .none, at: now, &directives)
            isPolling = true
            detectAt = now.advanced(by: Self.slowInterval * 3)
        }

        /// Stops sending without saying that the session ends, since some routers take AdminDown for a failure. The
        /// peer's detection time depends on the interval that this side announces, so the last packets announce one
        /// that is long enough for `gap`.
        private mutating func leave(
            for gap: Duration, at now: Instant, using rng: inout PRNG, _ directives: inout [Directive]
        ) {
            if mode == .running, state == .up {
                isPolling = true
                let interval = gap / Int(settings.detectMultiplier)
                for _ in 0..<Self.farewellCount { send(every: interval, at: now, using: &rng, &directives) }
            }
            mode = .stopped
            (sendAt, detectAt) = (nil, nil)
            directives.append(.report(.ended))
        }

        private mutating func change(
            to new: State, _ reason: Diagnostic, at now: Instant, _ directives: inout [Directive]
        ) {
            guard new != state else { return }
            let isLost = state == .up && new == .down
            state = new
            diagnostic = reason
            // The interval changes from the slow to the configured one, and the peer must confirm that (section 6.8.3).
            isPolling = new == .up
            if new == .up { directives.append(.report(.up)) }
            if isLost { directives.append(.report(remote.state == .adminDown ? .suspended : .down(reason))) }
            sendAt = now
        }

        // MARK: What comes

        private mutating func receive(
            _ bytes: ArraySlice<UInt8>, _ hopLimit: UInt8, at now: Instant, using rng: inout PRNG,
            _ directives: inout [Directive]
        ) {
            guard mode != .stopped else { return }
            guard hopLimit >= settings.minimumHopLimit, let packet = try? ControlPacket(bytes), isMeant(packet),
                isAuthentic(packet, bytes, at: now)
            else {
                droppedCount += 1
                return
            }
            remote.update(packet)
            remote.provenUntil = detectionTime.map { now.advanced(by: $0 * 2) }
            if packet.isFinal { isPolling = false }
            guard mode == .running else { return }
            applyPeerState(packet.state, at: now, &directives)
            detectAt = detectionTime.map { now.advanced(by: $0) }
            if packet.isPoll { send(isFinal: true, at: now, using: &rng, &directives) }
            reschedule(at: now, using: &rng)
        }

        /// Whether the packet is for this session. A peer that does not know its number must be down (section 6.8.6).
        private func isMeant(_ packet: ControlPacket) -> Bool {
            guard packet.yourDiscriminator == 0 else { return packet.yourDiscriminator == discriminator }
            return packet.state == .down || packet.state == .adminDown
        }

        private mutating func isAuthentic(_ packet: ControlPacket, _ bytes: ArraySlice<UInt8>, at now: Instant) -> Bool
        {
            guard let authentication = settings.authentication else { return packet.authentication == nil }
            guard let sequence = authentication.verify(packet, bytes) else { return false }
            return remote.accepts(sequence, isMeticulous: authentication.isMeticulous, at: now)
        }

        /// Changes this side's state according to the peer's (section 6.8.6).
        private mutating func applyPeerState(_ peer: State, at now: Instant, _ directives: inout [Directive]) {
            switch (state, peer) {
            case (.initializing, .adminDown), (.up, .adminDown), (.up, .down):
                change(to: .down, .neighborSignaledDown, at: now, &directives)
            case (.down, .down):
                change(to: .initializing, diagnostic, at: now, &directives)
            case (.down, .initializing), (.initializing, .initializing), (.initializing, .up):
                change(to: .up, .none, at: now, &directives)
            default:
                break
            }
        }

        // MARK: What goes

        /// The shortest interval between packets that this side announces.
        private var desiredInterval: Duration {
            state == .up ? settings.transmitInterval : max(settings.transmitInterval, Self.slowInterval)
        }

        /// Whether packets are sent without being asked for (section 6.8.7).
        private var isSending: Bool {
            guard mode != .stopped, transmitInterval != nil else { return false }
            return !settings.isPassive || remote.discriminator != 0
        }

        private mutating func schedule(at instant: Instant) {
            sendAt = isSending ? instant : nil
        }

        /// Adapts to a peer that wants packets more or less often than before.
        private mutating func reschedule(at now: Instant, using rng: inout PRNG) {
            guard isSending, let interval = transmitInterval else {
                sendAt = nil
                return
            }
            guard sendAt == nil || pace != interval, sendAt != now else { return }
            sendAt = max(now, (sentAt ?? now).advanced(by: shortened(interval, using: &rng)))
            pace = interval
        }

        /// The interval, shortened at random by up to a quarter. With a multiplier of 1 it is shortened by at least a
        /// tenth, so that the peer does not miss a packet (section 6.8.7).
        private func shortened(_ interval: Duration, using rng: inout PRNG) -> Duration {
            rng.shortened(interval, to: settings.detectMultiplier == 1 ? 0.75...0.9 : 0.75...1)
        }

        private mutating func send(
            isFinal: Bool = false, every interval: Duration? = nil, at now: Instant, using rng: inout PRNG,
            _ directives: inout [Directive]
        ) {
            let packet = ControlPacket(
                diagnostic: diagnostic, state: state, isPoll: isPolling && !isFinal, isFinal: isFinal,
                detectMultiplier: settings.detectMultiplier, myDiscriminator: discriminator,
                yourDiscriminator: remote.discriminator,
                desiredMinTxMicroseconds: (interval ?? desiredInterval).microseconds,
                requiredMinRxMicroseconds: settings.receiveInterval.microseconds)
            guard let authentication = settings.authentication else {
                directives.append(.send(packet.bytes))
                return
            }
            let number = sequence.map { $0 &+ 1 } ?? UInt32.random(in: 0...UInt32.max, using: &rng)
            sequence = number
            directives.append(.send(authentication.sign(packet, sequence: number)))
        }

        // MARK: What is due

        private mutating func act(at now: Instant, using rng: inout PRNG, _ directives: inout [Directive]) {
            if case .stopping(until: let end) = mode, end <= now {
                mode = .stopped
                (sendAt, detectAt) = (nil, nil)
                remote = Remote()
                directives.append(.report(.ended))
            }
            if let due = detectAt, due <= now { lose(at: now, &directives) }
            if let due = sendAt, due <= now {
                send(at: now, using: &rng, &directives)
                sentAt = now
                pace = transmitInterval
                sendAt = pace.map { now.advanced(by: shortened($0, using: &rng)) }
                if !isSending { sendAt = nil }
            }
            var deadlines = [sendAt, detectAt]
            if case .stopping(until: let end) = mode { deadlines.append(end) }
            guard let deadline = deadlines.compactMap({ $0 }).min(), deadline != lastWake else { return }
            lastWake = deadline
            directives.append(.wake(at: deadline))
        }

        /// The peer was not heard for the detection time (section 6.8.4).
        private mutating func lose(at now: Instant, _ directives: inout [Directive]) {
            detectAt = nil
            remote.forget()
            guard mode == .running, state == .initializing || state == .up else { return }
            change(to: .down, .detectionTimeExpired, at: now, &directives)
        }
    }
}

extension Duration {
    /// In whole microseconds, as they go on the wire.
    fileprivate var microseconds: UInt32 { UInt32(clamping: nanoseconds / 1_000) }
}
