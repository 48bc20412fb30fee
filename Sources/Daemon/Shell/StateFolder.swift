import Balancer
import FoundationEssentials
internal import Glibc
import KubeWatch
import System
import Wire

/// The folder that outlives the daemon (`/var/lib/lbd`): a lock, this installation's identity, and the data of the
/// Balancer and the gossip. If it cannot be written, the daemon runs without it.
final class StateFolder {
    /// A random text, made once for the folder. In the leader's Lease it distinguishes this daemon from those of other
    /// nodes.
    let installationID: String
    /// The Balancer's data from the last daemon; nil if there is none, or it cannot be read.
    let saved: Saved?
    /// The features' data, by their keys in the same file.
    var tables: [String: [String: [String]]]
    /// The gossip's data from the last daemon.
    let gossip: SavedGossipState
    /// The previous daemon's client table, as `ClientTableSync` writes it; nil if there is none.
    let clients: [UInt8]?
    /// Why nothing will be kept; nil if there is no problem.
    let problem: String?

    private let lock: LockFile?
    private let path: String

    /// The file with the Balancer's data.
    var savedPath: String { "\(path)/saved.json" }
    /// The folder with the history.
    var historyPath: String { "\(path)/history" }
    /// The file with the client table.
    var clientsPath: String { "\(path)/clients" }
    /// The file with the gossip's data.
    var gossipPath: String { "\(path)/gossip.json" }

    /// Opens and locks the folder, and creates it if it is missing.
    ///
    /// - Throws: `DaemonError.alreadyRunning` if another daemon holds the lock.
    init(_ path: String) throws(DaemonError) {
        self.path = path
        do throws(Errno) {
            (lock, installationID) = try Self.lockAndLoadInstallationID(path)
            problem = nil
        } catch {
            if error.code == EWOULDBLOCK { throw .alreadyRunning(path: path) }
            lock = nil
            installationID = Self.hex((try? Random.seed()) ?? UInt64(getpid()))
            problem = "\(error); all state is lost on restart: check `state` in lbd.yaml"
        }
        let file = try? System.File.read("\(path)/saved.json", limit: 16 << 20)
        let values = file.flatMap { try? JSONDecoder().decode([String: Value].self, from: Data($0)) }
        tables = values?.compactMapValues(\.table) ?? [:]
        let remembered = tables.removeValue(forKey: "remembered") ?? [:]
        var saved = tables.removeValue(forKey: "announced").map {
            Self.decodeSaved(announced: $0, remembered: remembered)
        }
        let leases = tables.removeValue(forKey: "leases") ?? [:]
        saved?.leases = Self.decodeDHCPLeases(leases)
        self.saved = saved
        let bytes = try? System.File.read("\(path)/gossip.json", limit: 1 << 20)
        gossip = bytes.flatMap { SavedGossipState($0) } ?? SavedGossipState()
        clients = try? System.File.read("\(path)/clients", limit: 1 << 20)
    }

    /// The contents of the file with the Balancer's data and the `tables`.
    func encodeSavedState(_ saved: Saved) -> [UInt8] {
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.sortedKeys, .prettyPrinted]
        let remembered = saved.remembered.map { ($0.key.description, $0.value.map(\.description)) }
        var own = ["announced": saved.announced, "remembered": Dictionary(uniqueKeysWithValues: remembered)]
        let leases = saved.leases.holders.map { ($0.key.description, [saved.leases.clusterID, $0.value]) }
        if !leases.isEmpty { own["leases"] = Dictionary(uniqueKeysWithValues: leases) }
        return (try? encoder.encode(tables.merging(own) { $1 })).map { Array($0) } ?? []
    }

    /// A value in that file. One that is no table, perhaps from a later release, is ignored.
    private struct Value: Decodable {
        var table: [String: [String]]?
        init(from decoder: any Decoder) { table = try? [String: [String]](from: decoder) }
    }

    /// `remembered` has the `namespace/name` of Services, by address.
    private static func decodeSaved(announced: [String: [String]], remembered: [String: [String]]) -> Saved {
        // Entries without a valid address or Service name are left out.
        let valid = remembered.compactMap { text, names -> (IPAddress, [ObjectKey])? in
            let keys = names.compactMap { ObjectKey($0) }.sorted()
            guard let address = IPAddress(text), !keys.isEmpty else { return nil }
            return (address, keys)
        }
        return Saved(announced: announced, remembered: Dictionary(valid) { $1 })
    }

    /// `table` has the cluster's ID and the holder of each lease, by address.
    private static func decodeDHCPLeases(_ table: [String: [String]]) -> Saved.Leases {
        var leases = Saved.Leases()
        for (text, fields) in table.sorted(by: { $0.key < $1.key }) where fields.count >= 2 {
            guard let address = IPAddress(text) else { continue }
            (leases.clusterID, leases.holders[address]) = (fields[0], fields[1])
        }
        return leases
    }

    private static func lockAndLoadInstallationID(_ path: String) throws(Errno) -> (LockFile, String) {
        try Folder.make(path, mode: 0o700)
        let lock = try LockFile("\(path)/lock")
        return (lock, try loadOrCreateInstallationID(in: path))
    }

    private static func loadOrCreateInstallationID(in path: String) throws(Errno) -> String {
        let file = "\(path)/instance"
        if let bytes = try? System.File.read(file, limit: 64) {
            let text = String(decoding: bytes, as: UTF8.self).filter { $0.isHexDigit }
            if text.count == 16 { return text }
        }
        let fresh = hex(try Random.seed())
        try AtomicFile.write(path: file, contents: Array((fresh + "\n").utf8), mode: 0o600)
        return fresh
    }

    private static func hex(_ value: UInt64) -> String {
        let digits = String(value, radix: 16)
        return String(repeating: "0", count: 16 - digits.count) + digits
    }
}
