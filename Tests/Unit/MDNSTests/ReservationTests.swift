import Testing
import Wire

@testable import KubeWatch
@testable import MDNS

/// Tables in a row, each from the text of the one before.
private struct Timeline {
    var text = ""
    var today = 100
    var ingress: [Service.Ingress] = [.ip("192.168.1.240")]

    /// The names of Services called wiki in these namespaces, the oldest first.
    mutating func names(
        _ namespaces: String..., annotations: [String: [String: String]] = [:], heard: Bool = false
    ) -> [[String]] {
        let services = namespaces.enumerated().map { age, namespace in
            var service = Service(metadata: ObjectMeta(key: ObjectKey(namespace: namespace, name: "wiki")))
            (service.createdAt, service.annotations) = (CreationTime("\(age)"), annotations[namespace] ?? [:])
            service.ingress = ingress
            return service
        }
        let table = NameTable(
            services: services, routes: [], nodes: [], reservations: Reservations(text),
            heard: heard ? ["wiki.local": .init(address: laptop.address, seenDay: today)] : [:], today: today)
        text = table.reservations.text
        return services.map { table.entries[$0.metadata.key]?.map { String($0.name.dropLast(6)) } ?? [] }
    }
}

@Suite struct ReservationTests {
    @Test func aReinstalledServiceGetsItsNameBackInAnyOrder() {
        var time = Timeline()
        #expect(time.names("home", "test") == [["wiki"], ["wiki-test"]])
        #expect(time.names("test") == [["wiki-test"]])
        #expect(time.text == "wiki-test.local test/wiki,wiki.local home/wiki 100")
        #expect(time.names().isEmpty)
        #expect(time.names("test") == [["wiki-test"]])
        #expect(time.names("test", "home") == [["wiki-test"], ["wiki"]])
    }

    @Test func aServiceThatMovesToAnotherNamespaceHasItsNameAtOnce() {
        var time = Timeline(text: "wiki.local default/wiki")
        for _ in 0..<2 { #expect(time.names("home") == [["wiki"]]) }
        #expect(time.names("home", "default") == [["wiki-home"], ["wiki"]])
    }

    @Test(arguments: ["home/wiki", "192.168.1.50"]) func aReservationEndsAfterThirtyDays(holder: String) {
        var time = Timeline(text: "wiki-test.local test/wiki,wiki.local \(holder) 70")
        #expect(time.names("test") == [["wiki-test"]])
        time.today += 1
        #expect(time.names("test") == [["wiki", "wiki-test"]])
    }

    /// A node whose watch lags hears another node answer for a new Service.
    @Test func anAnswerIsNoDeviceWhileTheServiceWaitsForItsAddress() {
        var time = Timeline(ingress: [])
        #expect(time.names("home", heard: true) == [["wiki"]])
        time.ingress = Timeline().ingress
        #expect(time.names("home", heard: true) == [["wiki-home"]])
    }

    @Test func aDeviceIsStoredOnlyIfItsNameIsWantedAndEachSightingRenewsIt() {
        var time = Timeline()
        #expect(time.names(heard: true).isEmpty && time.text.isEmpty)
        for day in [100, 120] {
            time.today = day
            #expect(time.names("home", heard: true) == [["wiki-home"]])
            #expect(time.text == "wiki.local 192.168.1.50 \(day),wiki-home.local home/wiki")
        }
    }

    @Test func annotationsMoveAName() {
        let start = Timeline(text: "wiki-test.local test/wiki,wiki.local home/wiki")
        var time = start
        let (none, wish) = ([Service.namesAnnotation: "false"], [Service.hostNameAnnotations[0]: "wiki.local"])
        #expect(time.names("home", "test", annotations: ["home": none]) == [[], ["wiki", "wiki-test"]])
        time = start
        #expect(time.names("home", "test", annotations: ["test": wish]) == [["wiki-home"], ["wiki", "wiki-test"]])
    }

    @Test func badEntriesAreSkippedAndTheTextIsBounded() {
        let text = ",x,a.local,b.local ?,c.local 10.0.0.1,d.example a/b, e.local  a/b 5 later\r\n"
        #expect(Reservations(text).text == "e.local a/b 5")
        var many = Reservations()
        let key = ObjectKey(namespace: "a", name: String(repeating: "b", count: 200))
        for number in 0..<5_000 { many.holders["n\(number).local"] = .init(key: key, goneDay: number) }
        many.expire(today: 0)
        #expect(many.holders.count == 1_500 && many.holders["n4999.local"] != nil && many.text.utf8.count <= 131_072)
    }

    @Test func aFloodOfHostNamesIsBounded() {
        var sightings = Sightings()
        for number in 0..<5_000 { sightings.record("n\(number).local", laptop.address, at: .zero) }
        #expect((256...512).contains(sightings.devices(before: Instant(nanoseconds: 1), today: 0, at: .zero).count))
    }
}
