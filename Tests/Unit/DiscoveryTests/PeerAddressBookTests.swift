import Testing
import Wire

@testable import Discovery
@testable import SWIM

@Suite struct PeerAddressBookTests {
    private func book(
        configured: [String] = [], families: [AddressFamily] = [.ipv4, .ipv6], remembered: [String: String] = [:]
    ) -> PeerAddressBook {
        PeerAddressBook(
            configured: configured.compactMap { SocketAddress($0) }, port: 7946, families: families,
            remembered: remembered.compactMapValues { SocketAddress($0) }, at: .zero)
    }

    private func member(_ name: String, _ address: String, _ status: Member.Status = .alive) throws -> Member {
        Member(name: name, address: try #require(SocketAddress(address)), status: status)
    }

    /// A member that runs lbd.
    private func daemon(_ name: String, _ address: String, _ status: Member.Status = .alive) throws -> Member {
        Member(
            name: name, address: try #require(SocketAddress(address)), metadata: Member.mark + [1], status: status)
    }

    private func addresses(_ texts: String...) -> [IPAddress] { texts.compactMap { IPAddress($0) } }

    private func seeds(_ book: PeerAddressBook, own: String...) -> [String] {
        book.seedAddresses(own: Set(own.compactMap { IPAddress($0) })).map(\.description)
    }

    @Test func seedsComeFromSettingsSavedMembersAndNodes() throws {
        var book = book(
            configured: ["10.0.0.5:7950", "10.0.0.1:7946"], remembered: ["c": "10.0.0.3:7946", "b": "10.0.0.2:7946"])
        book.setAddresses(ofNode: "b", addresses("10.0.0.2", "fd00::2"))
        book.setAddresses(ofNode: "d", addresses("10.0.0.4"))
        #expect(
            seeds(book, own: "10.0.0.1") == [
                "10.0.0.2:7946", "10.0.0.3:7946", "10.0.0.4:7946", "10.0.0.5:7950", "[fd00::2]:7946",
            ])
    }

    @Test(arguments: [(AddressFamily.ipv4, "10.0.0.2:7946"), (.ipv6, "[fd00::2]:7946")])
    func onlyAddressesOfUsableFamiliesAreSeeds(_ family: AddressFamily, _ seed: String) {
        var book = book(families: [family])
        book.setAddresses(ofNode: "b", addresses("10.0.0.2", "fd00::2"))
        #expect(seeds(book) == [seed])
    }

    @Test func aLiveMemberIsNotASeed() throws {
        var book = book(configured: ["10.0.0.5:7950"], remembered: ["c": "10.0.0.3:7946"])
        book.setAddresses(ofNode: "d", addresses("10.0.0.4"))
        // Matched by name, since it listens at another address than its Node has.
        book.updateMember(try member("d", "10.9.9.4:7946"), at: .zero)
        book.updateMember(try member("c", "10.0.0.3:7946"), at: .zero)
        #expect(seeds(book) == ["10.0.0.5:7950"], "what is configured bears no name")
        book.updateMember(try member("c", "10.0.0.3:7946", .suspect), at: .zero)
        book.updateMember(try member("d", "10.9.9.4:7946", .dead), at: .zero)
        #expect(seeds(book) == ["10.0.0.3:7946", "10.0.0.4:7946", "10.0.0.5:7950", "10.9.9.4:7946"])
        book.setAddresses(ofNode: "d", nil)
        #expect(seeds(book) == ["10.0.0.3:7946", "10.0.0.5:7950", "10.9.9.4:7946"])
    }

    @Test func anotherPortOfThisHostIsASeed() {
        let book = book(configured: ["10.0.0.1:7946", "10.0.0.1:7950"])
        #expect(seeds(book, own: "10.0.0.1") == ["10.0.0.1:7950"])
    }

    @Test func membersAreRememberedWhereTheyWereSeenUntilTheGroupForgetsThem() throws {
        var book = book(remembered: ["c": "10.0.0.3:7946"])
        book.updateMember(try member("b", "10.0.0.2:7946"), at: .zero)
        book.updateMember(try member("c", "10.0.0.9:7946", .suspect), at: .zero)
        #expect(book.remembered["c"]?.description == "10.0.0.3:7946")
        book.updateMember(try member("c", "10.0.0.9:7946"), at: .zero)
        book.updateMember(try member("b", "10.0.0.2:7946", .left), at: .zero)
        #expect(book.remembered.mapValues(\.description) == ["b": "10.0.0.2:7946", "c": "10.0.0.9:7946"])
        book.removeMember("b")
        #expect(book.remembered.keys.sorted() == ["c"])
    }

    @Test func rememberedMembersAreLimited() throws {
        var book = book()
        for number in 0..<100 { book.updateMember(try member("n\(number)", "10.0.0.\(number):7946"), at: .zero) }
        #expect(book.remembered.count == PeerAddressBook.maximumRemembered)
        book.updateMember(try member("n0", "10.1.1.1:7946"), at: .zero)
        #expect(book.remembered["n0"]?.description == "10.1.1.1:7946")
    }

    @Test func seedsAreLimited() {
        var book = book()
        for number in 0..<1_000 {
            book.setAddresses(ofNode: "n\(number)", addresses("10.0.\(number / 250).\(number % 250)"))
        }
        #expect(seeds(book).count == PeerAddressBook.maximumSeeds)
    }

    /// A daemon that has just started replies to senders before they are gossip members.
    @Test func aSenderCanBeReachedBeforeItIsAMember() throws {
        var book = book()
        #expect(book.bestKnownDaemonAddress(of: "b") == nil)
        #expect(book.recordSenderAddress("b", at: try #require(SocketAddress("10.0.0.2:7946"))))
        #expect(book.bestKnownDaemonAddress(of: "b")?.description == "10.0.0.2:7946")
        #expect(book.liveDaemonAddresses == [])
        #expect(seeds(book) == ["10.0.0.2:7946"], "it is joined")
        book.updateMember(try member("b", "10.0.0.9:7946"), at: .zero)
        #expect(!book.recordSenderAddress("b", at: try #require(SocketAddress("10.0.0.2:7946"))))
        #expect(book.bestKnownDaemonAddress(of: "b")?.description == "10.0.0.9:7946", "what the group tells is better")
        book.removeMember("b")
        #expect(book.bestKnownDaemonAddress(of: "b") == nil)
    }

    /// After a restart, gossip has not yet reported the addresses of the others.
    @Test func aMemberFromBeforeABootIsReachedAtItsSavedAddress() throws {
        var book = book(remembered: ["b": "10.0.0.2:7950"])
        book.setAddresses(ofNode: "c", addresses("10.0.0.3"))
        let before = try #require(SocketAddress("10.0.0.2:7950"))
        #expect(book.bestKnownDaemonAddress(of: "b") == before)
        #expect(book.bestKnownDaemonAddress(of: "c")?.description == "10.0.0.3:7946")
        #expect(book.liveAndRecentDaemonAddresses(at: .zero) == [before])
        book.updateMember(try member("b", "10.0.0.2:7946"), at: .zero)
        #expect(book.bestKnownDaemonAddress(of: "b")?.description == "10.0.0.2:7946")
        #expect(book.liveAndRecentDaemonAddresses(at: .zero) == [])
    }

    /// A node that was only cut off must get a heartbeat as soon as it is back, also where heartbeats go by unicast.
    @Test func deadMembersGetHeartbeatsForAnHour() throws {
        var book = book()
        let there = try #require(SocketAddress("10.0.0.2:7946"))
        let hour = Instant.zero.advanced(by: .seconds(3600))
        book.updateMember(try daemon("b", "10.0.0.2:7946"), at: .zero)
        book.updateMember(try member("c", "10.0.0.3:7946"), at: .zero)
        #expect(book.liveAndRecentDaemonAddresses(at: .zero) == [there])
        book.updateMember(try daemon("b", "10.0.0.2:7946", .dead), at: .zero)
        book.updateMember(try member("c", "10.0.0.3:7946", .dead), at: .zero)
        #expect(book.liveDaemonAddresses == [] && book.liveAndRecentDaemonAddresses(at: .zero) == [there])
        // Gossip forgets it sooner, and may report it again meanwhile.
        book.updateMember(try daemon("b", "10.0.0.2:7946", .dead), at: .zero.advanced(by: .seconds(20)))
        book.removeMember("b")
        #expect(book.liveAndRecentDaemonAddresses(at: hour.advanced(by: .seconds(-1))) == [there])
        #expect(book.liveAndRecentDaemonAddresses(at: hour) == [])
        book.updateMember(try daemon("b", "10.0.0.2:7946"), at: .zero)
        #expect(book.liveAndRecentDaemonAddresses(at: .zero) == [there])
        book.updateMember(try daemon("b", "10.0.0.2:7946", .left), at: .zero)
        #expect(book.liveAndRecentDaemonAddresses(at: .zero) == [])
    }

    @Test func senderAddressesAreLimited() throws {
        var book = book()
        for number in 0..<(PeerAddressBook.maximumRemembered + 10) {
            _ = book.recordSenderAddress("n\(number)", at: try #require(SocketAddress("10.0.0.2:\(1000 + number)")))
        }
        #expect(
            (0..<100).count { book.bestKnownDaemonAddress(of: "n\($0)") != nil } == PeerAddressBook.maximumRemembered)
    }
}
