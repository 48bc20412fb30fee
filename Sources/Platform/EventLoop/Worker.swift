internal import CLinux
internal import Glibc
internal import Synchronization
public import System

/// Does work on a thread of its own, one piece after the other, so that the loop never waits for it. The thread exists
/// only while there is something to do.
public final class Worker {
    private let queue: Queue
    private var source: IOSource?
    private var completions: [UInt64: () -> Void] = [:]
    private var nextID: UInt64 = 0

    /// A worker that reports to handlers on `loop`.
    ///
    /// - Throws: `Errno` if the kernel gives no descriptor.
    public init(loop: Loop) throws(Errno) {
        queue = try Queue()
        source = try loop.watch(queue.report.rawValue, for: .readable) { [weak self, queue] _ in
            // A completion may release the worker and its owner. The remaining ones must not run then.
            for id in queue.drainFinished() { self?.complete(id) }
        }
    }

    deinit {
        // Before the descriptor that it borrows is closed.
        source = nil
    }

    /// Calls `work` on the thread. `completion` gets its result, from the loop, never during this call. Without a
    /// thread, the loop does the work itself.
    public func run<Value: Sendable>(
        _ work: @escaping @Sendable () -> Value, completion: @escaping (Value) -> Void
    ) {
        let id = nextID
        nextID += 1
        let result = Result<Value>()
        completions[id] = { if let value = result.pop() { completion(value) } }
        guard queue.add(id, { result.set(work()) }) else { return }
        do throws(Errno) {
            try BackgroundThread.start("start a background thread") { [queue] in queue.serve() }
        } catch {
            queue.serve()
        }
    }

    /// Blocks until some work is finished, and calls its completions in place of the loop.
    func wait(atMost limit: Duration) {
        var request = pollfd(fd: queue.report.rawValue, events: Int16(POLLIN), revents: 0)
        poll(&request, 1, Int32(clamping: max(limit.nanoseconds / 1_000_000 + 1, 0)))
        for id in queue.drainFinished() { complete(id) }
    }

    private func complete(_ id: UInt64) { completions.removeValue(forKey: id)?() }
}

/// A value on its way from the thread to the loop.
private final class Result<Value: Sendable>: Sendable {
    private let value = Mutex<Value?>(nil)

    func set(_ new: Value) { value.withLock { $0 = new } }

    func pop() -> Value? {
        value.withLock { value in
            defer { value = nil }
            return value
        }
    }
}

/// What the loop's thread and the working thread share.
private final class Queue: Sendable {
    private struct State: Sendable {
        var waiting: [(id: UInt64, work: @Sendable () -> Void)] = []
        var finished: [UInt64] = []
        var isServed = false
    }

    private let state = Mutex(State())
    /// Counts up when something is finished; the loop watches it.
    let report: FileDescriptor

    init() throws(Errno) {
        report = try FileDescriptor(
            result: eventfd(0, Int32(EFD_CLOEXEC | EFD_NONBLOCK)), "create an event descriptor")
    }

    /// Adds work. Returns whether a thread must be started.
    func add(_ id: UInt64, _ work: @escaping @Sendable () -> Void) -> Bool {
        state.withLock { state in
            state.waiting.append((id, work))
            defer { state.isServed = true }
            return !state.isServed
        }
    }

    /// The body of the thread.
    func serve() {
        while let id = doNext() {
            state.withLock { $0.finished.append(id) }
            var one: UInt64 = 1
            _ = write(report.rawValue, &one, MemoryLayout<UInt64>.size)
        }
    }

    /// Does one piece. What it holds is released here, not on the loop.
    private func doNext() -> UInt64? {
        let next = state.withLock { state -> (id: UInt64, work: @Sendable () -> Void)? in
            guard !state.waiting.isEmpty else {
                state.isServed = false
                return nil
            }
            return state.waiting.removeFirst()
        }
        next?.work()
        return next?.id
    }

    /// What was finished since the last call.
    func drainFinished() -> [UInt64] {
        var count: UInt64 = 0
        _ = read(report.rawValue, &count, MemoryLayout<UInt64>.size)
        return state.withLock { state in
            defer { state.finished = [] }
            return state.finished
        }
    }
}
