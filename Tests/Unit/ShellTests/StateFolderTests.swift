import Balancer
import FoundationEssentials
import KubeWatch
import System
import Testing
import Wire

@testable import Shell

@Suite struct StateFolderTests {
    /// The state that is read from a file with these contents.
    private func saved(_ contents: [UInt8]) throws -> Saved? { try folder(contents).saved }

    private func folder(_ contents: [UInt8]) throws -> StateFolder {
        let path = FileManager.default.temporaryDirectory.path + "/lbd-state-\(UInt64.random(in: 0...(.max)))"
        defer { try? FileManager.default.removeItem(atPath: path) }
        try Folder.make(path, mode: 0o700)
        try AtomicFile.write(path: path + "/saved.json", contents: contents, mode: 0o600)
        return try StateFolder(path)
    }

    @Test func theSavedStateIsReadBack() throws {
        let addresses = ["192.168.1.240", "fd00::5"].compactMap { IPAddress($0) }
        let keys = ["a", "b"].map { ObjectKey(namespace: "default", name: $0) }
        let kept = Saved(
            announced: ["uid": ["192.168.1.240"]], remembered: [addresses[0]: keys, addresses[1]: [keys[1]]])
        #expect(try saved(folder([]).encodeSavedState(kept)) == kept)
    }

    @Test func leasesAreKeptInATableOfTheirOwn() throws {
        let text =
            #"{"announced": {}, "leases": {"192.168.1.60": ["uid", "key:dns"], "192.168.1.61": [], "a": ["", ""]}}"#
        var expected = Saved()
        expected.leases = Saved.Leases(clusterID: "uid", holders: [try #require(IPAddress("192.168.1.60")): "key:dns"])
        let state = try folder(Array(text.utf8))
        #expect(state.saved == expected && state.tables.isEmpty)
        #expect(try saved(state.encodeSavedState(expected)) == expected)
    }

    /// So a feature that is switched off for a while loses nothing.
    @Test func theTablesOfFeaturesSurviveASaveOfTheBalancer() throws {
        let first = try folder(Array(#"{"announced": {}, "names": {"web.local": ["192.168.1.240"]}}"#.utf8))
        let second = try folder(first.encodeSavedState(Saved(announced: ["uid": ["192.168.1.240"]])))
        #expect(second.tables == ["names": ["web.local": ["192.168.1.240"]]])
        #expect(second.saved == Saved(announced: ["uid": ["192.168.1.240"]]))
    }

    @Test func anUnknownKeyIsIgnored() throws {
        let state = try folder(Array(#"{"announced": {"uid": ["192.168.1.240"]}, "version": 4, "names": null}"#.utf8))
        #expect(state.saved == Saved(announced: ["uid": ["192.168.1.240"]]) && state.tables.isEmpty)
    }

    @Test func theFileOfADaemonThatRememberedNothingIsRead() throws {
        #expect(
            try saved(Array(#"{"announced": {"uid": ["192.168.1.240"]}}"#.utf8))
                == Saved(announced: ["uid": ["192.168.1.240"]]))
    }

    @Test func invalidEntriesAreLeftOut() throws {
        let text = #"""
            {"announced": {}, "remembered": {
              "192.168.1.240": ["default/b", "a", "/a", "a/", "a/b/c", "default/a"], "192.168.1.300": ["default/a"],
              "192.168.1.241": ["a"], "192.168.1.242": []
            }}
            """#
        let address = try #require(IPAddress("192.168.1.240"))
        let keys = ["a", "b"].map { ObjectKey(namespace: "default", name: $0) }
        #expect(try saved(Array(text.utf8)) == Saved(remembered: [address: keys]))
        #expect(try saved(Array(#"{"announced": {}, "remembered": 5}"#.utf8)) == Saved())
        #expect(try saved(Array(#"{"announced": 5}"#.utf8)) == nil)
    }
}
