import Wire

/// A multicast DNS responder for host names (RFC 6762). Every node runs one with the same names: equal records do not
/// conflict, so a name needs no failover.
///
/// It differs from the RFC in two ways. Its probes propose no records, so a device that probes at the same time always
/// wins. And after a conflict it probes again only once it is `confirmed`, since its own data may be the stale ones.
struct Responder {
    /// The time between two steps of a name's start (section 8).
    private static let stepTime = Duration.milliseconds(250)
    private static let probeSteps = 0..<3
    private static let (firstAnnouncementStep, lastAnnouncementStep) = (3, 8)
    /// Where a name waits for another host to finish its probes.
    private static let deferredStep = -4
    /// Section 6.7.
    private static let legacyTTLSeconds: UInt32 = 10

    enum Event {
        /// Use these channels, which have these networks.
        case channels([Channel: [Prefix]])
        /// Answer for these names and no others. Records that go get a goodbye only if `withdrawing`.
        case publish([String: [IPAddress]], withdrawing: Bool)
        /// The published names were still right at this instant.
        case confirmed(Instant)
        /// Ask who has these names.
        case lookUp([String])
        case received(Message, from: SocketAddress, on: Channel)
        /// The `deadline` may have come.
        case timer
    }

    enum Directive: Hashable {
        case send(Message, to: SocketAddress, on: Channel)
        /// Another host answers with a record that this one does not have.
        case heard(String, IPAddress)
    }

    private struct Entry {
        var addresses: [IPAddress]
        /// The next step of its start.
        var step = 0
        /// When the conflict began that has kept it from being announced.
        var conflictSince: Instant?
        var multicastAt: [Channel: Instant] = [:]

        var isProbed: Bool { step > Responder.firstAnnouncementStep }
    }

    private(set) var channels: [Channel: [Prefix]] = [:]
    private var entries: [String: Entry] = [:]
    /// The names that wait to be `confirmed`, and since when.
    private(set) var suspended: [String: Instant] = [:]
    /// When the next step is due.
    private(set) var deadline: Instant?

    /// Whether questions for `name` are answered.
    func answers(_ name: String) -> Bool { entries[name]?.isProbed == true && suspended[name] == nil }

    /// The names that have been in conflict at least since `instant`, ascending.
    func conflicts(since instant: Instant) -> [String] {
        entries.filter { $0.value.conflictSince.map { $0 <= instant } ?? false }.keys.sorted()
    }

    mutating func handle(_ event: Event, at now: Instant) -> [Directive] {
        switch event {
        case .channels(let new):
            if new.keys.contains(where: { channels[$0] == nil }) { resume(Array(entries.keys), step: 0, at: now) }
            channels = new
            return []
        case .publish(let names, let withdrawing):
            return publish(names, withdrawing: withdrawing, at: now)
        case .confirmed(let instant):
            resume(suspended.filter { $0.value < instant }.map(\.key), step: 0, at: now)
            suspended = suspended.filter { $0.value >= instant }
            return []
        case .lookUp(let names):
            return toAll(Message.queries(names))
        case .received(let message, from: let source, on: let channel):
            guard message.isResponse else { return answer(message, from: source, on: channel, at: now) }
            return source.port == Channel.port
                ? handleRecords(message.answers + message.additionals, on: channel, at: now) : []
        case .timer:
            return deadline.map { $0 <= now } == true ? step(at: now) : []
        }
    }

    // MARK: Probes, announcements and goodbyes

    private mutating func publish(_ names: [String: [IPAddress]], withdrawing: Bool, at now: Instant) -> [Directive] {
        var goodbyes: [[ResourceRecord]] = []
        for (name, old) in entries where names[name] != old.addresses && !old.multicastAt.isEmpty && withdrawing {
            let kept = (names[name] ?? []).map(ResourceRecord.Content.address)
            goodbyes.append(records(of: name).filter { !kept.contains($0.content) }.map { $0.lasting(seconds: 0) })
        }
        suspended = suspended.filter { names[$0.key] == entries[$0.key]?.addresses }
        entries = entries.filter { names[$0.key] != nil }
        for (name, addresses) in names where entries[name]?.addresses != addresses {
            entries[name, default: Entry(addresses: [])].addresses = addresses
            // A new address needs no new probes (section 8.4).
            resume([name], step: entries[name]?.isProbed == true ? Self.firstAnnouncementStep : 0, at: now)
        }
        return toAll(Message.responses(goodbyes))
    }

    private mutating func resume(_ names: [String], step: Int, at now: Instant) {
        for name in names { entries[name]?.step = step }
        if !names.isEmpty, deadline == nil { deadline = now }
    }

    private mutating func step(at now: Instant) -> [Directive] {
        let starting = entries.filter { $0.value.step <= Self.lastAnnouncementStep && suspended[$0.key] == nil }
        deadline = starting.isEmpty ? nil : now.advanced(by: Self.stepTime)
        var (probed, announced): ([String], [String]) = ([], [])
        for (name, entry) in starting {
            entries[name]?.step += 1
            if Self.probeSteps.contains(entry.step) { probed.append(name) }
            guard entry.step == Self.firstAnnouncementStep || entry.step == Self.lastAnnouncementStep else { continue }
            announced.append(name)
            entries[name]?.multicastAt = channels.mapValues { _ in now }
            entries[name]?.conflictSince = nil
        }
        return toAll(Message.queries(probed) + Message.responses(announced.map(records)))
    }

    private func records(of name: String) -> [ResourceRecord] {
        ResourceRecord.set(name, entries[name]?.addresses ?? [])
    }

    private func toAll(_ messages: [Message]) -> [Directive] {
        channels.keys.flatMap { channel in messages.map { .send($0, to: channel.group, on: channel) } }
    }

    // MARK: Queries

    /// Each answer has all records of the name, so a client learns at once which family is missing.
    private mutating func answer(_ query: Message, from source: SocketAddress, on channel: Channel, at now: Instant)
        -> [Directive]
    {
        for record in query.authorities {
            guard let entry = entries[record.name], !entry.isProbed, let address = record.address else { continue }
            if !entry.addresses.contains(address) { entries[record.name]?.step = Self.deferredStep }
        }
        let questions = query.questions.filter { answers($0.name) }
        guard let first = questions.first else { return [] }
        // A forged source must not make this node send to another network (section 11).
        let isOnLink = channels[channel]?.contains { $0.contains(source.address) } ?? false
        guard source.port == Channel.port else {
            return isOnLink ? [.send(legacyAnswer(to: first, id: query.id), to: source, on: channel)] : []
        }
        let cached = Dictionary(grouping: query.answers, by: \.name)
        let isProbe = !query.authorities.isEmpty
        var (direct, toGroup): (Set<String>, Set<String>) = ([], [])
        for question in questions where !isAnswered(question, by: cached[question.name] ?? []) {
            // Now and then the answer is multicast anyway, to refresh all caches (section 5.4).
            let isFresh = wasMulticast(question.name, on: channel, within: .seconds(30), at: now)
            let isDirect = question.wantsUnicast && isOnLink && isFresh
            if isDirect { direct.insert(question.name) }
            if !isDirect || isProbe { toGroup.insert(question.name) }
        }
        // Another node's probes propose nothing. They take less than a second, and must not all go unanswered.
        let isUrgent = isProbe || first.type == .any
        return Message.responses(direct.sorted().map(records)).map { .send($0, to: source, on: channel) }
            + multicast(toGroup, on: channel, pause: isUrgent ? Self.stepTime : .seconds(1), at: now)
    }

    /// Known-answer suppression (section 7.1).
    private func isAnswered(_ question: Message.Question, by cached: [ResourceRecord]) -> Bool {
        guard !cached.isEmpty, question.type != .any else { return false }
        let all = records(of: question.name)
        let answer = all.first { $0.type == question.type || $0.type == .nsec }
        return cached.contains { $0.content == answer?.content && $0.ttlSeconds >= ResourceRecord.hostTTLSeconds / 2 }
    }

    /// The answer to a plain DNS resolver (section 6.7).
    private func legacyAnswer(to question: Message.Question, id: UInt16) -> Message {
        let all = records(of: question.name).map { $0.lasting(seconds: Self.legacyTTLSeconds) }
        let asked = all.filter { $0.type == question.type || question.type == .any }
        return Message(
            id: id, isResponse: true, questions: [question], answers: asked,
            additionals: all.filter { !asked.contains($0) })
    }

    /// Sends those `names` that were not sent within `pause` (section 6).
    private mutating func multicast(_ names: Set<String>, on channel: Channel, pause: Duration, at now: Instant)
        -> [Directive]
    {
        let due = names.filter { !wasMulticast($0, on: channel, within: pause, at: now) }.sorted()
        for name in due { entries[name]?.multicastAt[channel] = now }
        return Message.responses(due.map(records)).map { .send($0, to: channel.group, on: channel) }
    }

    private func wasMulticast(_ name: String, on channel: Channel, within time: Duration, at now: Instant) -> Bool {
        entries[name]?.multicastAt[channel].map { $0.duration(to: now) < time } ?? false
    }

    // MARK: Responses

    private mutating func handleRecords(_ records: [ResourceRecord], on channel: Channel, at now: Instant)
        -> [Directive]
    {
        // lbd's goodbyes include the NSEC record, and mean that the address is gone. After another responder's
        // goodbye, the record is announced again (section 6.6).
        let withdrawn = Set(records.filter { $0.type == .nsec && $0.ttlSeconds == 0 }.map(\.name))
        var (heard, rescued): ([Directive], Set<String>) = ([], [])
        for record in records {
            guard let address = record.address else { continue }
            let isOwn = entries[record.name]?.addresses.contains(address) ?? false
            if !isOwn, record.ttlSeconds > 0 {
                heard.append(.heard(record.name, address))
                suspend(record.name, at: now)
            } else if isOwn, record.ttlSeconds == 0 {
                if withdrawn.contains(record.name) { suspend(record.name, at: now) }
                rescued.insert(record.name)
            }
        }
        return heard + multicast(rescued.filter(answers), on: channel, pause: Self.stepTime, at: now)
    }

    private mutating func suspend(_ name: String, at now: Instant) {
        guard let entry = entries[name], suspended[name] == nil else { return }
        suspended[name] = now
        entries[name]?.conflictSince = entry.conflictSince ?? now
    }
}
