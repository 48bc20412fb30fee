import Foundation
import TestFiles
import Testing
import Wire

@testable import Config

/// `debian/lbd.yaml`, the reference of the settings, and `debian/etc/lbd.yaml`, which the package puts into /etc/lbd.
@Suite struct ShippedSettingsTests {
    private func text(_ path: String = "debian/lbd.yaml") throws -> String {
        return try String(contentsOf: repository.appendingPathComponent(path), encoding: .utf8)
    }

    private func read(_ text: String) throws -> Configuration {
        try ConfigurationReader.read(Array(text.utf8), file: "F", hostname: "raspberrypi")
    }

    @Test func theyChangeNothing() throws {
        #expect(try read(text()) == Configuration(hostname: "raspberrypi"))
        #expect(try read(text("debian/etc/lbd.yaml")) == Configuration(hostname: "raspberrypi"))
    }

    /// What is commented out shows the defaults, and an example of each key that has none.
    @Test func theyShowTheDefaults() throws {
        let lines = try text().components(separatedBy: "\n").map { line in
            // "# Words" stays; "#key:" and "#  key:" are settings.
            let isProse = line.hasPrefix("# ") && !line.hasPrefix("#  ")
            return line.hasPrefix("#") && !isProse ? String(line.dropFirst()) : line
        }
        var expected = Configuration(hostname: "raspberrypi")
        expected.kubernetes.isNamespaceGiven = true
        expected.kubernetes.loadBalancerClass = "example.org/lbd"
        expected.gossip.secretFile = "/etc/lbd/gossip-secret"
        expected.notifications = .init(urlFile: "/etc/lbd/notification-url", format: .text)
        expected.bgpListen = SocketAddress("0.0.0.0:179")
        expected.hostAddresses = try read("hostAddresses: [{address: 192.168.2.10, check: kubernetes}]").hostAddresses
        expected.metrics = .init(
            address: SocketAddress(.v4(IPv4Address(rawValue: 0x7F00_0001)), port: 7472), isOpen: true)
        #expect(try read(lines.joined(separator: "\n")) == expected)
    }
}
