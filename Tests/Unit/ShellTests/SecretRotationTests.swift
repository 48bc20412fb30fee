import Testing
import Wire

@testable import Shell

extension SecretRotation {
    /// All accepted secrets, starting with the one used for sending.
    fileprivate var accepted: [[UInt8]] { [current].compactMap { $0 } + others }
}

@Suite struct SecretRotationTests {
    private static let (old, new, third): ([UInt8], [UInt8], [UInt8]) = ([1], [2], [3])

    private func after(_ seconds: Int) -> Instant { Instant.zero.advanced(by: .seconds(seconds)) }

    @Test func theFirstSecretIsUsedAtOnce() {
        var rotation = SecretRotation(kept: [], at: .zero)
        #expect(rotation.accepted.isEmpty && rotation.current == nil)
        rotation.beginRotation(to: Self.old, at: .zero)
        #expect(rotation.accepted == [Self.old])
        #expect(rotation.nextDeadline == nil)
        rotation.beginRotation(to: Self.old, at: after(1))
        #expect(rotation.accepted == [Self.old])
    }

    /// The Secret was deleted with its namespace, the nodes have booted, and now there is a new one.
    @Test func aKeptSecretThatOthersUseIsReplacedWithoutAGap() {
        var rotation = SecretRotation(kept: [Self.old], at: .zero)
        rotation.markCurrentSecretInUse()
        rotation.beginRotation(to: Self.new, at: after(100))
        #expect(rotation.accepted == [Self.old, Self.new])
    }

    @Test func aNewSecretIsAcceptedThenUsedThenTheOldOneExpires() {
        var rotation = SecretRotation(kept: [], at: .zero)
        rotation.beginRotation(to: Self.old, at: .zero)
        rotation.beginRotation(to: Self.new, at: after(100))
        #expect(rotation.accepted == [Self.old, Self.new])
        #expect(rotation.kept == [Self.new, Self.old])
        #expect(rotation.nextDeadline == after(110))
        rotation.promoteAndExpireSecrets(at: after(109))
        #expect(rotation.current == Self.old)
        rotation.promoteAndExpireSecrets(at: after(110))
        #expect(rotation.accepted == [Self.new, Self.old])
        #expect(rotation.nextDeadline == after(710))
        rotation.promoteAndExpireSecrets(at: after(709))
        #expect(rotation.accepted == [Self.new, Self.old])
        rotation.promoteAndExpireSecrets(at: after(710))
        #expect(rotation.accepted == [Self.new])
        #expect(rotation.nextDeadline == nil)
    }

    /// A node that was down for long finds that the others accept only the new secret.
    @Test func aSecretSavedBeforeABootIsReplacedAtOnce() {
        var rotation = SecretRotation(kept: [Self.old], at: .zero)
        #expect(rotation.accepted == [Self.old])
        rotation.beginRotation(to: Self.new, at: after(1))
        #expect(rotation.accepted == [Self.new, Self.old])
        rotation.beginRotation(to: Self.third, at: after(2))
        #expect(rotation.accepted == [Self.new, Self.third, Self.old])
    }

    @Test func aConfirmedSavedSecretIsRotatedNormally() {
        var rotation = SecretRotation(kept: [Self.old, Self.third], at: .zero)
        rotation.beginRotation(to: Self.old, at: after(1))
        #expect(rotation.accepted == [Self.old, Self.third])
        rotation.beginRotation(to: Self.new, at: after(2))
        #expect(rotation.current == Self.old)
    }

    @Test func aRotationThatIsTakenBackLeavesTheSecretInUse() {
        var rotation = SecretRotation(kept: [], at: .zero)
        rotation.beginRotation(to: Self.old, at: .zero)
        rotation.beginRotation(to: Self.new, at: after(1))
        rotation.beginRotation(to: Self.old, at: after(2))
        #expect(rotation.accepted == [Self.old, Self.new])
        rotation.promoteAndExpireSecrets(at: after(60))
        #expect(rotation.current == Self.old)
    }

    @Test func aSecretThatComesBackIsNotAcceptedTwice() {
        var rotation = SecretRotation(kept: [], at: .zero)
        rotation.beginRotation(to: Self.old, at: .zero)
        rotation.beginRotation(to: Self.new, at: after(1))
        rotation.promoteAndExpireSecrets(at: after(20))
        rotation.beginRotation(to: Self.old, at: after(21))
        #expect(rotation.accepted == [Self.new, Self.old])
        rotation.promoteAndExpireSecrets(at: after(40))
        #expect(rotation.accepted == [Self.old, Self.new])
    }

    @Test func noMoreThanFourAreAccepted() {
        var rotation = SecretRotation(kept: [], at: .zero)
        for number in 0..<20 {
            rotation.beginRotation(to: [UInt8(number)], at: after(number * 15))
            #expect(rotation.accepted.count <= SecretRotation.maximumCount)
        }
        let kept = SecretRotation(kept: (0..<20).map { [UInt8($0)] }, at: .zero)
        #expect(kept.accepted == [[0], [1], [2]])
    }
}
