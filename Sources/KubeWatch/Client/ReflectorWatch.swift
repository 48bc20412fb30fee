import Wire

/// How a Reflector follows the lines of its watch.
extension Reflector {
    /// Handles complete lines of the open watch.
    mutating func handleWatchLines(_ lines: [[UInt8]], at now: Instant, using rng: inout PRNG, _ outbox: inout Outbox) {
        guard let resource else { return }
        for bytes in lines {
            guard let line = try? resource.schema.decode(WatchLine.self, from: bytes) else {
                // The change in this line is unknown, so only a list shows the current state.
                outbox.droppedCount += 1
                relistAfterGone(at: now, using: &rng, &outbox)
                return
            }
            guard handleWatchLine(line, at: now, using: &rng, &outbox) else { return }
        }
        guard case .watching(let watching) = state, watching.lines.isOverflowing else { return }
        outbox.droppedCount += 1
        relistAfterGone(at: now, using: &rng, &outbox)
    }

    /// Handles one line; false if the watch is over.
    private mutating func handleWatchLine(
        _ line: WatchLine, at now: Instant, using rng: inout PRNG, _ outbox: inout Outbox
    ) -> Bool {
        switch line {
        case .upserted(let item, let version):
            reportObject(item, &outbox)
            advance(to: version)
        case .deleted(let key, let version):
            if known.removeValue(forKey: key) != nil {
                outbox.reportChange(.deleted(kind, key))
            }
            advance(to: version)
        case .bookmark(let version):
            advance(to: version)
        case .error(let status) where status.isGone:
            relistAfterGone(at: now, using: &rng, &outbox)
            return false
        case .error(let status):
            cancel(&outbox)
            let wait = status.retryAfterSeconds.map { Duration.seconds(max(0, min($0, 60))) }
            fail(
                "the watch of \(kind.rawValue)s ended: \(status.message)", next: .list, after: wait, at: now,
                using: &rng, &outbox)
            return false
        }
        return true
    }

    /// Everything up to `version` was reported, so the watch works.
    private mutating func advance(to version: String?) {
        if let version, !version.isEmpty {
            resourceVersion = version
            revision = UInt64(version)
        }
        backoff.reset()
        guard case .watching(var watching) = state, !watching.hasTold else { return }
        watching.hasTold = true
        state = .watching(watching)
    }

    /// Reports an object, and returns its key if that could be read.
    @discardableResult
    mutating func reportObject(_ item: Item, _ outbox: inout Outbox) -> ObjectKey? {
        switch item {
        case .unreadable(let key):
            outbox.droppedCount += 1
            return key
        case .object(let object):
            let key = object.metadata.key
            let uid = object.metadata.uid
            let earlier = known[key]
            guard earlier != nil || known.count < Limit.objects else {
                outbox.droppedCount += 1
                return key
            }
            if let earlier, earlier.uid != uid {
                outbox.reportChange(.deleted(kind, key))
            }
            known[key] = Known(uid: uid, revision: object.metadata.revision)
            outbox.reportChange(.upserted(history == 0 ? object : object.of(history: history)))
            return key
        }
    }
}
