import Foundation
import TestFiles
import Testing

@testable import Apps
@testable import Bypass
@testable import DoctorChecks
@testable import KubeWatch
@testable import Notifications
@testable import PortMapping
@testable import Reporting
@testable import Rescheduling
@testable import Shell
@testable import Varlink

/// JSON keys are the names of properties, so a rename would change a format. `Keys` has a fully filled sample of each
/// type, and the type must use exactly its keys. Add a new key to the sample, but never change one there.
@Suite struct KeyTests {
    private static let folder = repository.appendingPathComponent("Tests/Unit/SampleTests/Keys")
    private static let names = (try? FileManager.default.contentsOfDirectory(atPath: folder.path)) ?? []

    private static var types: [String: any Decodable.Type] {
        [
            "api-group": APIGroup.self, "api-status": StatusAnswer.self, "app-pods": Rescheduling.Step.PodList.self,
            "bypass": Bypass.Handover.self, "doctor": DoctorChecks.Diagnosis.self, "forward": PortMapping.Entry.self,
            "gossip": SavedGossipState.File.self, "history": Reporting.History.File.self,
            "history-reply": StatusInterface.HistoryReply.self, "incidents": Chronicle.File.self,
            "inheritance": RuntimeFolder.File.self, "kubelet-lease": Rescheduling.Step.LeaseObject.self,
            "list": ListPage.self, "node-images": NodeList.self, "replacement": Replacements.Record.self,
            "status": NodeStatus.self, "varlink-call": Varlink.Call.Members.self, "watch": WatchLine.self,
            "workload": Workload.self, "written": KubeWatch.Answer.Written.self,
        ]
    }

    private static let schemas: [Schema] = [
        .service, .endpointSlice, .endpoints, .node, .configMap, .lease, .pod, .ingress, .httpRoute, .gateway,
        .ingressRoute, .secret, .resource(.ipAddressPool), .announcement(.serviceL2Status),
    ]

    @Test func eachTypeHasASample() {
        let expected: [String] = Array(Self.types.keys) + Self.schemas.map(\.kindName)
        #expect(Self.names.sorted() == expected.map { $0 + ".json" }.sorted())
    }

    @Test(arguments: names) func aTypeUsesTheKeysOfItsSample(file: String) throws {
        let name = String(file.dropLast(".json".count))
        let data = try Data(contentsOf: Self.folder.appendingPathComponent(file))
        let schema = Self.schemas.first { $0.kindName == name } ?? .namespace
        func paths<Value: Decodable>(_: Value.Type) throws -> Set<String> {
            try schema.decode(KeyRecorder.Root<Value>.self, from: Array(data)).paths
        }
        let type: any Decodable.Type = Self.types[name] ?? Item.self
        let used = try paths(type)
        let sampled = Self.paths(in: try JSONSerialization.jsonObject(with: data), at: "")
        #expect(sampled.subtracting(used).sorted() == [], "the type no longer has these keys")
        #expect(used.subtracting(sampled).sorted() == [], "add these keys to the sample")
    }

    /// It is only encoded.
    @Test func theWebhookUsesTheKeysOfTheManual() {
        var notification = Notifications.Notification([], from: "a", time: { _ in "" })
        (notification.title, notification.message) = ("b", "c")
        notification.incidents = [
            .init(id: "d", node: "e", start: 1, end: 2, apps: ["f"], startUnknown: true, endUnknown: true)
        ]
        let expected = """
            {"incidents":[{"apps":["f"],"end":2,"endUnknown":true,"id":"d","node":"e","start":1,"startUnknown":true}],\
            "message":"c","sender":"a","state":"resolved","title":"b"}
            """
        #expect(notification.body(in: .json) == expected)
    }

    /// The paths of all keys in `value`. An empty array or a null has one of its own, since it would hide keys.
    private static func paths(in value: Any, at path: String) -> Set<String> {
        if let object = value as? [String: Any] {
            return Set(object.flatMap { paths(in: $1, at: "\(path).\($0)").union(["\(path).\($0)"]) })
        }
        guard let array = value as? [Any] else { return value is NSNull ? ["\(path) is null"] : [] }
        return array.isEmpty ? ["\(path) is empty"] : Set(array.flatMap { paths(in: $0, at: path + "[]") })
    }
}
