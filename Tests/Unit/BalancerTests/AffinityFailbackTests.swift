import Testing
import Wire

@testable import Balancer
@testable import Layer2
@testable import Membership

@Suite struct AffinityFailbackTests {
    private static let address = IPAddress.v4(IPv4Address(rawValue: 0xC0A8_0164))

    private func at(_ seconds: Int) -> Instant { Instant.zero.advanced(by: .seconds(seconds)) }

    /// The seconds at which the address is offered back, given the seconds at which its previous owner is down.
    private func offers(awayAt away: Set<Int>, _ failback: AffinityFailback = AffinityFailback()) -> [Int] {
        var failback = failback
        failback.recordFailover(of: Self.address, from: "old", at: at(0))
        return (0..<200).filter { !failback.drainDueOffers(to: away.contains($0) ? [] : ["old"], at: at($0)).isEmpty }
    }

    @Test func anAddressIsOfferedOnceItsOwnerHasBeenBackForFiveSeconds() {
        #expect(offers(awayAt: [0]) == [6, 7, 8, 9])
        #expect(offers(awayAt: [0, 1, 2, 5, 6, 10]) == [16, 17, 18, 19])
    }

    @Test func noFailbackFollowsALongOutageOrLongFlapping() {
        #expect(offers(awayAt: Set(0...5)) == [])
        #expect(offers(awayAt: Set(stride(from: 0, to: 70, by: 3))) == [])
    }

    @Test(arguments: [(-899, false), (-901, true)])
    func anAddressGoesBackOnlyOnceIn15Minutes(lastSeconds: Int, isOffered: Bool) {
        var failback = AffinityFailback()
        failback.recordOffer(of: Self.address, to: "old", at: at(lastSeconds))
        #expect(offers(awayAt: [0], failback).isEmpty == !isOffered)
    }

    @Test func anOfferIsAcceptedOnceAndOnlyByItsNode() {
        var failback = AffinityFailback()
        failback.recordOffer(of: Self.address, to: "old", at: at(0))
        let answers = [("other", 0), ("old", 2), ("old", 1), ("old", 1)].map {
            failback.acceptOffer(of: Self.address, by: $0, at: at($1))
        }
        #expect(answers == [false, false, true, false])
    }

    @Test func anOfferRoundTripsThroughItsWireFormat() throws {
        let message = DirectMessage(sender: "pi2", .offer(Self.address, to: "pi1"))
        let bytes: [UInt8] = [13, 1, 3, 0x70, 0x69, 0x32, 4, 192, 168, 1, 100, 3, 0x70, 0x69, 0x31]
        #expect(message.bytes == bytes)
        #expect(try DirectMessage(bytes) == message)
        #expect(throws: WireError.self) { try DirectMessage(bytes.dropLast()) }
        #expect(throws: WireError.self) { try DirectMessage(bytes + [0]) }
    }
}
