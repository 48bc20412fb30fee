import Wire

@testable import KubeWatch
@testable import Model
@testable import Reporting
@testable import Rescheduling

/// What libFuzzer calls with each input: an image's name, resolv.conf, the Lease `lbd-replacements`, and pods.
@_cdecl("LLVMFuzzerTestOneInput")
public func test(_ start: UnsafePointer<UInt8>?, _ count: Int) -> CInt {
    let bytes = Array(UnsafeBufferPointer(start: start, count: count))
    let text = String(decoding: bytes, as: UTF8.self)
    let key = ObjectKey(namespace: "a", name: "b")
    let service = Service(metadata: ObjectMeta(key: key), clusterIP: "10.43.0.10", ports: [.init(.udp, 53)])
    _ = Image(text).registry(among: [service], routes: [])
    _ = NameServers { _ in bytes }.backingServices(among: [service])

    let replacements = Replacements(text)
    precondition(Replacements(replacements.text) == replacements, "records are lost")
    _ = replacements.records.map(\.status?.sentence)

    let reply = Reply(status: 200, body: bytes, problem: "", dateSeconds: nil)
    guard case .pods(let pods) = Step.pendingPods.read(reply) else { return 0 }
    let node = Node(metadata: ObjectMeta(key: key), labels: ["host": "b"])
    let situation = Situation(nodeName: "b", nodes: ["b": node], hosts: [:], routing: Routing(services: [key: service]))
    let (survey, down) = (Survey(pods: ["b": pods]), Survey.Down(situation, lost: []))
    for pod in pods {
        _ = (pod.objection, pod.missingImage, survey.replacementProblem(for: pod, in: situation, down: down))
    }
    return 0
}
