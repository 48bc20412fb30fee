import TestTier
import Testing
import Wire

/// The simulation finds what it is for: bugs in the daemons. The mutants that show in one run or two are in a small
/// sample too.
@Suite(.long) struct MutantTests {
    // Swift 6.0.3 crashes on this closure inside @Test.
    static let mutants = Mutant.all.filter { Sample.isLarge || $0.place != .turmoil }

    @Test(arguments: mutants)
    func eachMutantIsFound(mutant: Mutant) {
        let found = mutant.find()
        Log.line("\(mutant.name): \(found.map { "seed \($0.seed), \($0.finding)" } ?? "not found")", at: .zero)
        #expect(found != nil)
    }
}
