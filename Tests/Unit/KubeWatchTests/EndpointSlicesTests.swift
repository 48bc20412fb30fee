import KubeWatch
import Testing

@Suite struct EndpointSlicesTests {
    private func key(_ name: String) -> ObjectKey { ObjectKey(namespace: "default", name: name) }

    private func slice(_ name: String, of service: String) -> EndpointSlice {
        EndpointSlice(metadata: ObjectMeta(key: key(name)), serviceName: service, endpoints: [.init(nodeName: name)])
    }

    @Test func aServiceHasItsSlicesInTheOrderOfTheirNames() {
        let slices = EndpointSlices([slice("c", of: "web"), slice("b", of: "dns"), slice("a", of: "web")])
        #expect(slices.endpoints(of: key("web")).map(\.nodeName) == ["a", "c"])
        #expect(slices[ObjectKey(namespace: "other", name: "web")].isEmpty)
    }

    @Test func aRelabelledSliceLeavesItsFormerService() {
        var slices = EndpointSlices([slice("a", of: "web"), slice("b", of: "web")])
        #expect(slices.update(slice("a", of: "dns")) == slice("a", of: "web"))
        #expect(slices.byService == [key("web"): [slice("b", of: "web")], key("dns"): [slice("a", of: "dns")]])
    }

    @Test func aRemovedSliceLeavesNothingBehind() {
        var slices = EndpointSlices([slice("a", of: "web")])
        #expect(slices.remove(key("web")) == nil)
        #expect(slices.remove(key("a")) == slice("a", of: "web"))
        #expect(slices == EndpointSlices())
    }

    @Test(arguments: [("", true), ("next-page", false)])
    func onlyACompleteListIsRead(continuation: String, isRead: Bool) {
        let text = """
            {"kind":"EndpointSliceList","metadata":{"resourceVersion":"1","continue":"\(continuation)"},"items":[
            {"metadata":{"namespace":"default","name":"a","labels":{"kubernetes.io/service-name":"web"}},
            "endpoints":[{"nodeName":"a"}]}]}
            """
        #expect(EndpointSlices(list: Array(text.utf8)) == (isRead ? EndpointSlices([slice("a", of: "web")]) : nil))
    }
}
