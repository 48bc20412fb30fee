import Config
import EventLoop
import Forwarding
import Model
import NetLink
import Netfilter
import Ping
import PortMapping
import Reporting
import System

/// Removes what outlives the daemon outside its files: nftables tables, placed addresses, and port forwards.
package enum Cleanup {
    private static let listingLimit = Duration.seconds(5)

    /// Prints what it does and what fails. Returns whether nothing remains.
    ///
    /// - Throws: `DaemonError` if the daemon runs, or the interfaces cannot be listed.
    package static func removeTablesAddressesAndForwards(_ configuration: Configuration) throws(DaemonError) -> Bool {
        // Root must create no file there: the daemon could not open it.
        let state = File.exists("\(configuration.state)/instance") ? try StateFolder(configuration.state) : nil
        var isDone = true
        var isSilent: Bool = true
        func emit(_ line: String) {
            isSilent = false
            Console.print(line)
        }
        // The kernel removes the other tables with the daemon's process.
        for name in [PingResponder.tableName, ForwardingWatch.tableName] {
            do throws(Errno) {
                if try KernelTable(name, isOwned: false).deleteInherited() {
                    emit("deleted the nftables table \(name)")
                }
            } catch {
                Console.error("lbd: \(error): cannot delete the nftables table \(name)")
                isDone = false
            }
        }
        do throws(Errno) {
            let loop = try Loop()
            let placement = try PlacementTransport(.none, loop: loop)
            placement.onDone = { request in
                if case .drop(let placed) = request { emit("removed the address \(placed.address)") }
                if case .removeDevice = request { emit("deleted the interface \(Message.deviceName)") }
            }
            placement.start()
            placement.end()
            if let state {
                let networks = LocalNetworks(configuration.interfaces.links(for: try interfaces(on: loop)))
                isDone =
                    withExtendedLifetime(state) { PortMapper.removeSaved(in: state.tables, on: networks, tell: emit) }
                    && isDone
            }
        } catch { throw .system(error) }
        if isDone, isSilent { emit("nothing to clean up: lbd has left no nftables table, address or port forward") }
        return isDone
    }

    private static func interfaces(on loop: Loop) throws(Errno) -> [Interface] {
        var interfaces: [Interface]?
        let monitor = try MonitorTransport(loop: loop) { interfaces = $0 }
        let alarm = try loop.timer { interfaces = interfaces ?? [] }
        alarm.arm(at: loop.now.advanced(by: listingLimit))
        while interfaces == nil { try loop.turn() }
        return withExtendedLifetime((monitor, alarm)) { interfaces ?? [] }
    }
}
