import Testing
import Wire

@testable import Discovery
@testable import SWIM

@Suite struct PeerBookTests {
    private func book(
        configured: [String] = [], families: [AddressFamily] = [.ipv4, .ipv6], remembered: [String: String] = [:]
    ) -> PeerBook {
        PeerBook(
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

    private func seeds(_ book: PeerBook, own: String...) -> [String] {
        book.seeds(own: Set(own.compactMap { IPAddress($0) })).map(\.description)
    }

    @Test func seedsComeFromSettingsSavedMembersAndNodes() throws {
        var book = book(
            configured: ["10.0.0.5:7950", "10.0.0.1:7946"], remembered: ["c": "10.0.0.3:7946", "b": "10.0.0.2:7946"])
        book.update(node: "b", addresses("10.0.0.2", "fd00::2"))
        book.update(node: "d", addresses("10.0.0.4"))
        #expect(
            seeds(book, own: "10.0.0.1") == [
                "10.0.0.2:7946", "10.0.0.3:7946", "10.0.0.4:7946", "10.0.0.5:7950", "[fd00::2]:7946",
            ])
    }

    @Test(arguments: [(AddressFamily.ipv4, "10.0.0.2:7946"), (.ipv6, "[fd00::2]:7946")])
    func onlyAddressesOfUsableFamiliesAreSeeds(_ family: AddressFamily, _ seed: String) {
        var book = book(families: [family])
        book.update(node: "b", addresses("10.0.0.2", "fd00::2"))
        #expect(seeds(book) == [seed])
    }

    @Test func aLiveMemberIsNotASeed() throws {
        var book = book(configured: ["10.0.0.5:7950"], remembered: ["c": "10.0.0.3:7946"])
        book.update(node: "d", addresses("10.0.0.4"))
        // Matched by name, since it listens at another address than its Node has.
        book.update(try member("d", "10.9.9.4:7946"), at: .zero)
        book.update(try member("c", "10.0.0.3:7946"), at: .zero)
        #expect(seeds(book) == ["10.0.0.5:7950"], "what is configured bears no name")
        book.update(try member("c", "10.0.0.3:7946", .suspect), at: .zero)
        book.update(try member("d", "10.9.9.4:7946", .dead), at: .zero)
        #expect(seeds(book) == ["10.0.0.3:7946", "10.0.0.4:7946", "10.0.0.5:7950", "10.9.9.4:7946"])
        book.update(node: "d", nil)
        #expect(seeds(book) == ["10.0.0.3:7946", "10.0.0.5:7950", "10.9.9.4:7946"])
    }

    @Test func anotherPortOfThisHostIsASeed() {
        let book = book(configured: ["10.0.0.1:7946", "10.0.0.1:7950"])
        #expect(seeds(book, own: "10.0.0.1") == ["10.0.0.1:7950"])
    }

    @Test func membersAreRememberedWhereTheyWereSeenUntilTheGroupForgetsThem() throws {
        var book = book(remembered: ["c": "10.0.0.3:7946"])
        book.update(try member("b", "10.0.0.2:7946"), at: .zero)
        book.update(try member("c", "10.0.0.9:7946", .suspect), at: .zero)
        #expect(book.remembered["c"]?.description == "10.0.0.3:7946")
        book.update(try member("c", "10.0.0.9:7946"), at: .zero)
        book.update(try member("b", "10.0.0.2:7946", .left), at: .zero)
        #expect(book.remembered.mapValues(\.description) == ["b": "10.0.0.2:7946", "c": "10.0.0.9:7946"])
        book.forget("b")
        #expect(book.remembered.keys.sorted() == ["c"])
    }

    @Test func rememberedMembersAreLimited() throws {
        var book = book()
        for number in 0..<100 { book.update(try member("n\(number)", "10.0.0.\(number):7946"), at: .zero) }
        #expect(book.remembered.count == PeerBook.maximumRemembered)
        book.update(try member("n0", "10.1.1.1:7946"), at: .zero)
        #expect(book.remembered["n0"]?.description == "10.1.1.1:7946")
    }

    @Test func seedsAreLimited() {
        var book = book()
        for number in 0..<1_000 {
            book.update(node: "n\(number)", addresses("10.0.\(number / 250).\(number % 250)"))
        }
        #expect(seeds(book).count == PeerBook.maximumSeeds)
    }

    /// A daemon that has just started replies to senders before they are gossip members.
    @Test func aSenderCanBeReachedBeforeItIsAMember() throws {
        var book = book()
        #expect(book.address(of: "b") == nil)
        #expect(book.hear("b", at: try #require(SocketAddress("10.0.0.2:7946"))))
        #expect(book.address(of: "b")?.description == "10.0.0.2:7946")
        #expect(book.addressesOfOurs == [])
        #expect(seeds(book) == ["10.0.0.2:7946"], "it is joined")
        book.update(try member("b", "10.0.0.9:7946"), at: .zero)
        #expect(!book.hear("b", at: try #require(SocketAddress("10.0.0.2:7946"))))
        #expect(book.address(of: "b")?.description == "10.0.0.9:7946", "what the group tells is better")
        book.forget("b")
        #expect(book.address(of: "b") == nil)
    }

    /// After a restart, gossip has not yet reported the addresses of the others.
    @Test func aMemberFromBeforeABootIsReachedAtItsSavedAddress() throws {
        var book = book(remembered: ["b": "10.0.0.2:7950"])
        book.update(node: "c", addresses("10.0.0.3"))
        let before = try #require(SocketAddress("10.0.0.2:7950"))
        #expect(book.address(of: "b") == before)
        #expect(book.address(of: "c")?.description == "10.0.0.3:7946")
        #expect(book.addressesToReach(at: .zero) == [before])
        book.update(try member("b", "10.0.0.2:7946"), at: .zero)
        #expect(book.address(of: "b")?.description == "10.0.0.2:7946")
        #expect(book.addressesToReach(at: .zero) == [])
    }

    /// A node that was only cut off must get a heartbeat as soon as it is back, also where heartbeats go by unicast.
    @Test func deadMembersGetHeartbeatsForAnHour() throws {
        var book = book()
        let there = try #require(SocketAddress("10.0.0.2:7946"))
        let hour = Instant.zero.advanced(by: .seconds(3600))
        book.update(try daemon("b", "10.0.0.2:7946"), at: .zero)
        book.update(try member("c", "10.0.0.3:7946"), at: .zero)
        #expect(book.addressesToReach(at: .zero) == [there])
        book.update(try daemon("b", "10.0.0.2:7946", .dead), at: .zero)
        book.update(try member("c", "10.0.0.3:7946", .dead), at: .zero)
        #expect(book.addressesOfOurs == [] && book.addressesToReach(at: .zero) == [there])
        // Gossip forgets it sooner, and may report it again meanwhile.
        book.update(try daemon("b", "10.0.0.2:7946", .dead), at: .zero.advanced(by: .seconds(20)))
        book.forget("b")
        #expect(book.addressesToReach(at: hour.advanced(by: .seconds(-1))) == [there])
        #expect(book.addressesToReach(at: hour) == [])
        book.update(try daemon("b", "10.0.0.2:7946"), at: .zero)
        #expect(book.addressesToReach(at: .zero) == [there])
        book.update(try daemon("b", "10.0.0.2:7946", .left), at: .zero)
        #expect(book.addressesToReach(at: .zero) == [])
    }

    @Test func senderAddressesAreLimited() throws {
        var book = book()
        for number in 0..<(PeerBook.maximumRemembered + 10) {
            _ = book.hear("n\(number)", at: try #require(SocketAddress("10.0.0.2:\(1000 + number)")))
        }
        #expect((0..<100).count { book.address(of: "n\($0)") != nil } == PeerBook.maximumRemembered)
    }
}
