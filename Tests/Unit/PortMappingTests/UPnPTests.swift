import Testing
import Wire
import XMLReader

@testable import PortMapping

@Suite struct UPnPTests {
    func device(_ types: String...) -> String {
        let services = types.enumerated().map {
            "<service><serviceType>urn:schemas-upnp-org:service:\($1)</serviceType>"
                + "<controlURL>\n c\($0) </controlURL></service>"
        }
        return "<?xml version=\"1.0\"?><root><device><serviceList>\(services.joined())</serviceList></device></root>"
    }

    func done(_ action: String, _ results: String = "") -> String {
        "<s:Envelope><s:Body><u:\(action)Response>\(results)</u:\(action)Response></s:Body></s:Envelope>"
    }

    func fault(_ code: Int) -> String {
        "<s:Fault><detail><UPnPError><errorCode>\(code)</errorCode></UPnPError></detail></s:Fault>"
    }

    func address(_ text: String = "203.0.113.7") -> String {
        done("GetExternalIPAddress", "<NewExternalIPAddress>\(text)</NewExternalIPAddress>")
    }

    func mapping(to client: String, _ description: String) -> String {
        done(
            "GetSpecificPortMappingEntry",
            "<NewInternalPort>443</NewInternalPort><NewInternalClient>\(client)</NewInternalClient>"
                + "<NewPortMappingDescription>\(description)</NewPortMappingDescription>")
    }

    func router(_ replies: String...) -> Script {
        Script(documents: [device("WANIPConnection:1"), address()] + replies)
    }

    @Test func search() {
        let type = "urn:schemas-upnp-org:device:InternetGatewayDevice:1"
        let request =
            "M-SEARCH * HTTP/1.1\r\nHOST: [ff02::c]:1900\r\nMAN: \"ssdp:discover\"\r\nMX: 1\r\nST: \(type)\r\n\r\n"
        #expect(SSDP.requests(to: SocketAddress(SSDP.group(.ipv6), port: SSDP.port))[1] == Array(request.utf8))
        func location(_ start: String, _ type: String) -> Location? {
            SSDP.location(in: Array("\(start)\r\nLocation:http://192.168.2.1:49000/d.xml \r\nst: \(type)\r\n\r\n".utf8))
        }
        #expect(location("HTTP/1.1 200 OK", type) == Location(port: 49000, path: "/d.xml"))
        #expect(location("HTTP/1.1 200 OK", "upnp:rootdevice") == nil && location("NOTIFY * HTTP/1.1", type) == nil)
    }

    @Test(arguments: [
        ("http://[fe80::1]", "80 /"), ("HTTP://[::1]:81/a?b", "81 /a?b"), ("/c", "5000 /c"), ("@c", "5000 /a/@c"),
        ("", "none"), ("http://a:0/", "none"), ("http://a:65536/", "none"), ("/c\r\nHost:b", "none"),
    ])
    func urls(text: String, expected: String) {
        let location = Location(text, base: Location(port: 5000, path: "/a/b"))
        #expect(location.map { "\($0.port) \($0.path)" } ?? "none" == expected)
    }

    @Test func xmlIsBounded() {
        let deep = String(repeating: "<a>", count: 33) + String(repeating: "</a>", count: 33)
        for text in ["", "<a>", "<a></b>", "<!DOCTYPE a [<!ENTITY b 'c'>]><a>&b;</a>", deep] {
            #expect(Element(document: Array(text.utf8)) == nil, "\(text)")
        }
        #expect(Element(document: Array("<x:a><b> c&amp;<![CDATA[<]]> </b></x:a>\0".utf8))?["b"] == "c&<")
    }

    @Test func theConnectionThatIsUpGetsTheRequest() {
        let services = device("WANIPConnection:1", "WANPPPConnection:1")
        let link = Script(documents: [services, address("0.0.0.0"), address(), done("AddPortMapping")])
        #expect(link.run(forward()).wanted.map(\.externalAddress) == [external])
        let body = """
            <?xml version="1.0"?><s:Envelope xmlns:s="http://schemas.xmlsoap.org/soap/envelope/" \
            s:encodingStyle="http://schemas.xmlsoap.org/soap/encoding/"><s:Body>\
            <u:AddPortMapping xmlns:u="urn:schemas-upnp-org:service:WANPPPConnection:1"><NewRemoteHost></NewRemoteHost>\
            <NewExternalPort>8443</NewExternalPort><NewProtocol>TCP</NewProtocol><NewInternalPort>443</NewInternalPort>\
            <NewInternalClient>192.168.2.128</NewInternalClient><NewEnabled>1</NewEnabled>\
            <NewPortMappingDescription>lbd default/web</NewPortMappingDescription>\
            <NewLeaseDuration>600</NewLeaseDuration></u:AddPortMapping></s:Body></s:Envelope>
            """
        #expect(link.posted.last?.body == body && link.posted.last?.location.path == "/igd/c1")
    }

    @Test func aPermanentForwardIsTheLastResort() {
        let link = router(fault(725), done("AddPortMapping"))
        let status = link.run(forward()).wanted[0].status
        #expect(status.state == "open" && status.reason?.contains("no lifetime") == true)
        #expect(link.posted.last?.body.contains("<NewLeaseDuration>0<") == true)
    }

    @Test func aPermanentForwardIsRecordedAsSuchBeforeItIsRequested() {
        let entry = Entry(forward: forward(), node: "a", asked: [.upnp], problem: Entry.unasked)
        let round = Round(
            node: "a", address: four, wanted: [forward()], previous: [entry], recorded: [forward(): entry.scope])
        let link = router(fault(725), done("AddPortMapping"))
        #expect(round.run(over: link).wanted.map(\.isPermanent) == [true] && link.documents.count == 1)
    }

    @Test(arguments: [("by hand", false), ("lbd default/web", true)])
    func anUnconfirmedForwardIsDeletedOnlyIfItHasTheLabel(description: String, isDeleted: Bool) {
        let link = router(mapping(to: "192.168.2.128", description), done("DeletePortMapping"))
        #expect(link.run(previous: [Entry(forward: forward(), node: "a", asked: [.upnp])]).removed == [forward()])
        #expect(link.actions.contains("DeletePortMapping") == isDeleted)
    }

    @Test func noSuchEntryConfirmsNoRemovalOfAListedForward() {
        let granted = [Entry(forward: forward(), node: "a", method: .upnp)]
        #expect(
            router(mapping(to: "192.168.2.128", "lbd default/web"), fault(714)).run(previous: granted).removed == [])
        #expect(router(fault(714), fault(714)).run(previous: granted).removed == [forward()])
    }

    @Test func aRouterThatDoesNotRenewGetsTheForwardAnew() {
        let own = mapping(to: "192.168.2.128", "lbd default/web")
        #expect(
            router(fault(718), own, own, done("DeletePortMapping"), done("AddPortMapping")).run(forward()).isComplete)
    }

    @Test func aPrivateExternalAddressExplainsAFault() {
        let link = Script(documents: [device("WANIPConnection:2"), address("10.0.0.2"), fault(501)])
        #expect(throws: Refusal.notPublic(IPAddress("10.0.0.2"))) { try IGDConnection(link).add(forward()) }
    }

    @Test func forwardsOfOthersAreNeverDeleted() throws {
        let link = router(fault(718), mapping(to: "192.168.2.128", "by hand"), mapping(to: "192.168.2.9", "lbd a/b"))
        let client = try IGDConnection(link)
        #expect(throws: Refusal.taken(by: forward().target)) { try client.add(forward()) }
        try client.remove(forward())
        #expect(!link.actions.contains("DeletePortMapping"))
    }

    @Test func upnpFollowsWhenNATPMPIsSwitchedOff() {
        let link = router(done("AddPortMapping"))
        link.datagrams = ["00800001 00000009", "00800002 00000009 00000000"].map(hex)
        #expect(link.run(forward()).wanted.map(\.method) == [.upnp])
    }

    @Test func aPinholeIsRemovedByItsID() throws {
        let replies = [done("AddPinhole", "<UniqueID>7</UniqueID>"), done("DeletePinhole")]
        let link = Script(documents: [device("WANIPv6FirewallControl:1")] + replies, source: six)
        try IGDFirewall(link).remove(forward(443, to: six))
        #expect(link.actions == ["AddPinhole", "DeletePinhole"] && link.posted[1].body.contains("<UniqueID>7<"))
    }
}
