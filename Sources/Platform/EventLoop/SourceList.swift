internal import CLinux
internal import CSystemd
internal import Glibc
internal import Wire

/// The sources of a loop that exist now.
final class SourceList {
    private struct Entry {
        // A source removes itself before it is deallocated.
        unowned let source: EventSource
    }

    /// The timers that are armed, but for those that wait in sd-event's queue.
    var timers = TimerList()
    /// Whether a `Deferred` was scheduled since sd-event last looked. Its descriptor does not show that.
    var hasNewDeferredCall = false

    private var entries: [UInt64: Entry] = [:]
    private var lastID: UInt64 = 0

    /// Adds `source`. Returns its number in this list.
    func add(_ source: EventSource) -> UInt64 {
        lastID += 1
        entries[lastID] = Entry(source: source)
        return lastID
    }

    func remove(_ id: UInt64) {
        entries[id] = nil
    }

    /// All sources as they are at `now`, in no order.
    func snapshot(at now: Instant) -> [Progress.Source] {
        let sources = entries.values.map(\.source)
        let ready = Self.readyDescriptors(of: sources)
        let dueTimers = Set(timers.due(at: now.nanoseconds).map(\.source.id))
        return sources.map { source in
            let isDue = dueTimers.contains(source.id) || source.isDue(at: now, ready: ready)
            return Progress.Source(id: source.id, owner: source.owner, isDue: isDue, runs: source.runs)
        }
    }

    /// The numbers of the sources whose descriptors are ready for what they are watched for.
    private static func readyDescriptors(of sources: [EventSource]) -> Set<UInt64> {
        let watched = sources.compactMap { source in
            source.descriptor.map { (id: source.id, request: $0) }
        }
        var requests = watched.map(\.request)
        guard poll(&requests, nfds_t(requests.count), 0) > 0 else { return [] }
        return Set(zip(watched, requests).filter { $0.1.revents != 0 }.map(\.0.id))
    }
}
