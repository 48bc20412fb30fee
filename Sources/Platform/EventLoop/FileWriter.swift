internal import Glibc
public import System

/// Writes files durably on one thread, so that a stalled disk never holds up the loop. Files are written in the order
/// in which they were asked for. If several writes to one path wait, only the last content is written. What waits
/// when the writer is released is not written, so `flush` first.
public final class FileWriter {
    /// The most paths that may wait to be written.
    public static let maximumWaitingPaths = 64
    /// The most writes that may wait for their completion.
    public static let maximumWaitingWrites = 1024

    private struct Job: Sendable {
        var path: String
        var contents: [UInt8]
        var mode: UInt32
        var delegate: String?
    }

    private let loop: Loop
    private let worker: Worker
    /// The worker has the first one.
    private var queue: [(job: Job, completions: [(Result<Void, Errno>) -> Void])] = []

    /// A writer that reports to handlers on `loop`.
    ///
    /// - Throws: `Errno` if the kernel gives no descriptor.
    public init(loop: Loop) throws(Errno) {
        self.loop = loop
        worker = try Worker(loop: loop)
    }

    /// Writes `contents` to `path` as `AtomicFile.write` does. `completion` gets the outcome, from the loop or from
    /// `flush`. If a later write to the same path replaces this one, it gets the later one's outcome. A write beyond
    /// the limits gets ENOBUFS at once. If this process may not write there, the process behind the socket `delegate`
    /// is asked to (`DelegatedFile`).
    public func write(
        path: String, contents: [UInt8], mode: UInt32, delegate: String? = nil,
        completion: @escaping (Result<Void, Errno>) -> Void
    ) {
        let job = Job(path: path, contents: contents, mode: mode, delegate: delegate)
        let index = queue.dropFirst().firstIndex { $0.job.path == path }
        guard index != nil || queue.dropFirst().count < Self.maximumWaitingPaths,
            queue.reduce(0, { $0 + $1.completions.count }) < Self.maximumWaitingWrites
        else { return completion(.failure(Errno(ENOBUFS, "write \(path), too many writes are queued"))) }
        if let index {
            queue[index] = (job, queue[index].completions + [completion])
        } else {
            queue.append((job, [completion]))
            if queue.count == 1 { startNext() }
        }
    }

    /// Waits until all writes are done and reported, but no longer than `limit`; for an orderly exit. Returns whether
    /// nothing is left.
    @discardableResult
    public func flush(within limit: Duration) -> Bool {
        let deadline = loop.now.advanced(by: limit)
        while !queue.isEmpty, loop.now < deadline { worker.wait(atMost: loop.now.duration(to: deadline)) }
        return queue.isEmpty
    }

    private func startNext() {
        guard let job = queue.first?.job else { return }
        worker.run {
            Self.perform(job)
        } completion: { [unowned self] result in
            let completions = queue.removeFirst().completions
            startNext()
            for completion in completions { completion(result) }
        }
    }

    private static func perform(_ job: Job) -> Result<Void, Errno> {
        do throws(Errno) {
            try AtomicFile.write(path: job.path, contents: job.contents, mode: job.mode)
            return .success(())
        } catch {
            guard let delegate = job.delegate, [EACCES, EPERM, EROFS].contains(error.code) else {
                return .failure(error)
            }
            return delegated(job, to: delegate, after: error)
        }
    }

    private static func delegated(_ job: Job, to socket: String, after refusal: Errno) -> Result<Void, Errno> {
        do throws(Errno) {
            try DelegatedFile.write(path: job.path, contents: job.contents, by: socket)
            return .success(())
        } catch {
            // If no process listens there, the first error counts.
            return .failure([ENOENT, ECONNREFUSED].contains(error.code) ? refusal : error)
        }
    }
}
