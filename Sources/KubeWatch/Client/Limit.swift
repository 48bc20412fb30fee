/// The limits of the conversation with the API server.
enum Limit {
    /// How many objects a page of a list may have. Reduced when a page exceeds `pageBytes`.
    static let pageObjects = 500
    /// The longest page of a list. etcd keeps objects below 1.5 MiB, so a page of one object always fits.
    static let pageBytes = 16 * 1024 * 1024
    /// The most objects of one kind; more are skipped.
    static let objects = 100_000
    /// The longest line of a watch.
    static let lineBytes = 4 * 1024 * 1024
    /// The longest answer to anything else: errors, written objects, the group's versions.
    static let answerBytes = 4 * 1024 * 1024
    /// How many writes may wait for an answer. One more is answered as `busy`.
    static let waitingWrites = 256

    /// How long the write of a Lease may take. It is short because the next write is due soon.
    static let leaseWriteTime = Duration.seconds(5)
    /// How long any other write may take. The server gives up after 34 s, of which an admission webhook may take 30 s.
    static let writeTime = Duration.seconds(35)
    /// How long a write may wait for its answer before the connection is probed.
    static let writeProbeDelay = Duration.seconds(2)
    /// How long a probe may take.
    static let probe = Duration.seconds(3)
    /// How long a request of an `Exchange` may take by default. A busy server gives up by itself after 60 s, and an
    /// unreachable one fails earlier, by the limit for connecting.
    static let exchange = Duration.seconds(65)
    /// How long a page of a list may take, and how long a watch may take to begin.
    static let answer = Duration.seconds(30)
    /// How long after the server refused the credentials a lost request is blamed on that.
    static let refusal = Duration.seconds(5)
    /// How long the server may be silent while a watch is open; then the connection is probed. Together with `probe`
    /// this is well below 60 s.
    static let silence = Duration.seconds(30)
    /// How long the server is asked to keep a watch open.
    static let watch = Duration.seconds(450)
    /// The share by which `watch` varies, so that watches do not end together.
    static let watchSpread = 1.0 / 3
    /// How long a watch that reported nothing must last to count as a success.
    static let shortWatch = Duration.seconds(5)
}
