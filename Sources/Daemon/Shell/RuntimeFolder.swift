import ARP
import BGP
import Balancer
import FoundationEssentials
internal import Glibc
import System
import Wire

/// The folder that a boot empties (`/run/lbd`). In it a daemon leaves data for the next one.
struct RuntimeFolder {
    private static let limitBytes = 4 << 20

    private let path: String

    /// Creates the folder at `path` if it is missing. If that fails, so do later writes to it.
    init(_ path: String) {
        self.path = path
        try? Folder.make(path, mode: 0o755)
    }

    /// The file with the data of the last daemon.
    private var handoverPath: String { "\(path)/inheritance.json" }

    struct File: Codable {
        struct Entry: Codable {
            var address: String
            var interfaceIndex: UInt32
            var epoch: UInt64?
        }

        struct Routed: Codable {
            var addresses: [String]
            var labels: [String: String]
            var nodeAddresses: [String]
        }

        struct Watch: Codable {
            var router: String
            var discriminator: UInt32
            var peerDiscriminator: UInt32
            var sequence: UInt32?
        }

        struct Share: Codable {
            var address: String
            var interfaceIndex: UInt32
            var carriers: [String]
            var bystanders: [String]
        }

        /// On the boot clock.
        var leftAtNanoseconds: Int64
        var claims: [Entry]
        var routed: Routed?
        var watches: [Watch]?
        var shares: [Share]?
    }

    /// The contents of the file.
    static func encodeHandover(_ handover: RestartHandover) -> [UInt8] {
        let claims = handover.claims.map {
            File.Entry(
                address: $0.address.description, interfaceIndex: $0.interfaceIndex, epoch: handover.epochs[$0.address])
        }
        let routed = handover.routed.map {
            File.Routed(
                addresses: $0.addresses.map(\.description), labels: $0.labels,
                nodeAddresses: $0.nodeAddresses.map(\.description))
        }
        let watches = handover.watches.sorted { $0.key < $1.key }.map { router, session in
            File.Watch(
                router: router.description, discriminator: session.discriminator,
                peerDiscriminator: session.peerDiscriminator, sequence: session.sequence)
        }
        let shares = handover.shares.sorted { $0.key < $1.key }.map { address, share in
            File.Share(
                address: address.description, interfaceIndex: share.interfaceIndex,
                carriers: share.carriers.sorted().map(\.description),
                bystanders: share.bystanders.sorted().map(\.description))
        }
        let file = File(
            leftAtNanoseconds: handover.leftAt.nanoseconds, claims: claims, routed: routed, watches: watches,
            shares: shares.isEmpty ? nil : shares)
        return (try? JSONEncoder().encode(file)).map { Array($0) } ?? []
    }

    /// Reads the contents of the file; nil if `bytes` are something else. Invalid entries are left out.
    static func decodeHandover(_ bytes: [UInt8]) -> RestartHandover? {
        guard let file = try? JSONDecoder().decode(File.self, from: Data(bytes)) else { return nil }
        let claims = file.claims.compactMap { entry in
            IPAddress(entry.address).map { ScopedAddress($0, on: entry.interfaceIndex) }
        }
        let epochs = file.claims.compactMap { entry in
            IPAddress(entry.address).flatMap { address in entry.epoch.map { (address, $0) } }
        }
        var handover = RestartHandover(
            claims: claims.sorted(), epochs: Dictionary(epochs) { max($0, $1) },
            routed: file.routed.map {
                RestartHandover.Routed(
                    addresses: $0.addresses.compactMap { IPAddress($0) }.sorted(), labels: $0.labels,
                    nodeAddresses: $0.nodeAddresses.compactMap { IPAddress($0) })
            }, leftAt: Instant(nanoseconds: file.leftAtNanoseconds))
        for watch in file.watches ?? [] {
            guard let router = IPAddress(watch.router) else { continue }
            handover.watches[router] = BFD.Handover(
                discriminator: watch.discriminator, peerDiscriminator: watch.peerDiscriminator,
                sequence: watch.sequence)
        }
        for share in file.shares ?? [] {
            guard let address = IPAddress(share.address) else { continue }
            handover.shares[address] = Share(
                on: share.interfaceIndex, carriers: Set(share.carriers.compactMap { MACAddress($0) }),
                bystanders: Set(share.bystanders.compactMap { MACAddress($0) }))
        }
        return handover
    }

    /// Writes the handover for the next daemon. The file exists when this returns: writes that are queued for a slow SD
    /// card do not delay it.
    func writeHandover(_ handover: RestartHandover) throws(Errno) {
        try AtomicFile.write(path: handoverPath, contents: Self.encodeHandover(handover), mode: 0o600, isDurable: false)
    }

    /// Reads what the last daemon left, and deletes it: a later start finds nothing.
    func readAndDeleteHandover() -> RestartHandover? {
        let bytes = try? System.File.read(handoverPath, limit: Self.limitBytes)
        unlink(handoverPath)
        return bytes.flatMap(Self.decodeHandover)
    }
}
