internal import Glibc

/// A thread for work that may wait for the disk or the kernel. It takes no signals, because the loop handles them, and
/// it is never joined.
package enum BackgroundThread {
    private final class Body: Sendable {
        let run: @Sendable () -> Void

        init(_ run: @escaping @Sendable () -> Void) {
            self.run = run
        }
    }

    /// Starts a thread that ends when `run` returns. `action` tells its purpose, in words that complete "cannot …".
    ///
    /// - Throws: `Errno` if the kernel gives no thread.
    package static func start(_ action: String, _ run: @escaping @Sendable () -> Void) throws(Errno) {
        var all = sigset_t()
        var previous = sigset_t()
        sigfillset(&all)
        pthread_sigmask(SIG_SETMASK, &all, &previous)
        defer { pthread_sigmask(SIG_SETMASK, &previous, nil) }
        let context = Unmanaged.passRetained(Body(run))
        var thread = pthread_t()
        let result = pthread_create(
            &thread, nil,
            { context in
                if let context { Unmanaged<Body>.fromOpaque(context).takeRetainedValue().run() }
                return nil
            }, context.toOpaque())
        guard result == 0 else {
            context.release()
            throw Errno(result, action)
        }
        pthread_detach(thread)
    }
}
