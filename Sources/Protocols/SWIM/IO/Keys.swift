internal import Wire

/// The keys that are derived from the gossip's secrets, and the choice of the one that encrypts.
///
/// Since 0.14, MetalLB's speakers derive a key of 32 bytes from the secret; before, it had 16. Both are accepted. The
/// long key encrypts, unless a member that is not ours has used the short one within `shortKeyTime`: it knows no other.
/// Members of ours, recognized by their metadata, do not count: they use the short key only while they hear such a
/// member too.
///
/// Members may also know only another secret than this node's first one: the cluster's, where this one has its secret
/// from a file. They are answered with theirs, so that all stay one group.
struct Keys {
    /// Which key a message was encrypted with.
    enum Choice: Hashable {
        case long
        case short
        /// The key of another secret, by its number.
        case alongside(Int)
    }

    /// How long a member gets its own secret before this node's first one is tried again: two members that know both
    /// would otherwise answer each other with the second for ever.
    private static let alongsideTime = Duration.seconds(60)
    /// How long the short key encrypts after a packet of a member that knows no other. Each member probes another every
    /// second.
    static let shortKeyTime = Duration.seconds(60)

    /// With the long keys.
    private(set) var long: Codec
    /// With the short keys.
    private(set) var short: Codec
    /// With the keys of the other secrets.
    private(set) var alongside: [Codec] = []
    /// The hosts that use one of them: its number, and until when they are answered with it.
    private var hostsAlongside: [IPAddress: (number: Int, until: Instant)] = [:]
    private var shortUntil = Instant.zero
    /// The hosts of our own members.
    private var hostsOfOurs: Set<IPAddress> = []

    /// The keys derived from `secret`, which encrypts, and from `others`, which are only accepted. nil: nothing is
    /// encrypted.
    init(_ secret: [UInt8]?, accepting others: [[UInt8]]) {
        long = Self.codec(secret, others, .aes256)
        short = Self.codec(secret, others, .aes128)
    }

    /// Replaces all keys with those of these secrets. Members that use one of the secrets `alongside` are answered with
    /// it.
    mutating func replace(_ secret: [UInt8]?, accepting others: [[UInt8]], alongside secrets: [[UInt8]] = []) {
        // Keys that stay keep their ciphers, which are costly to prepare.
        if case let fresh = Self.codec(secret, others, .aes256), fresh != long { long = fresh }
        if case let fresh = Self.codec(secret, others, .aes128), fresh != short { short = fresh }
        let fresh = secret == nil ? [] : secrets.map { Self.codec($0, [], .aes256) }
        guard fresh != alongside else { return }
        alongside = fresh
        hostsAlongside = [:]
    }

    private static func codec(_ secret: [UInt8]?, _ others: [[UInt8]], _ strength: Key.Strength) -> Codec {
        let keyring = secret.map { secret in
            Keyring(Key(secret: secret, strength), others: others.map { Key(secret: $0, strength) })
        }
        return Codec(keyring: keyring)
    }

    /// The codec for what is sent to `host` now.
    func sending(to host: IPAddress, at now: Instant) -> Codec {
        if let (number, until) = hostsAlongside[host], now < until { return alongside[number] }
        return now < shortUntil ? short : long
    }

    /// The codecs besides `long` for what is sent to all members at once. A member that knows only the short key has no
    /// use for such messages.
    func alongsideInUse(at now: Instant) -> [Codec] {
        Set(hostsAlongside.values.filter { now < $0.until }.map(\.number)).sorted().map { alongside[$0] }
    }

    /// Remembers which hosts run members of ours.
    mutating func learn(_ members: [Member]) {
        hostsOfOurs = Set(members.filter { $0.metadata.starts(with: Member.mark) }.map(\.address.address))
    }

    /// Decrypts a datagram that came from `source` into `plaintext`, with whichever key fits.
    mutating func decrypt(
        _ bytes: ArraySlice<UInt8>, from source: SocketAddress, at now: Instant, into plaintext: inout [UInt8]
    ) throws(SWIMError) {
        do throws(SWIMError) {
            try long.decrypt(bytes, into: &plaintext)
            recordKeyUse(.long, by: source, at: now)
        } catch .notDecryptable {
            for (number, codec) in alongside.enumerated() where (try? codec.decrypt(bytes, into: &plaintext)) != nil {
                return recordKeyUse(.alongside(number), by: source, at: now)
            }
            try short.decrypt(bytes, into: &plaintext)
            recordKeyUse(.short, by: source, at: now)
        }
    }

    /// Records which key the member at `source` has used.
    mutating func recordKeyUse(_ choice: Choice, by source: SocketAddress, at now: Instant) {
        switch choice {
        case .long:
            if !hostsAlongside.isEmpty { hostsAlongside[source.address] = nil }
        case .short:
            if !hostsOfOurs.contains(source.address) { shortUntil = now.advanced(by: Self.shortKeyTime) }
        case .alongside(let number):
            guard hostsAlongside[source.address].map({ $0.until <= now }) ?? true, alongside.indices.contains(number)
            else {
                return
            }
            hostsAlongside[source.address] = (number, now.advanced(by: Self.alongsideTime))
        }
    }
}
