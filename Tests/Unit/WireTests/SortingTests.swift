import Testing
import Wire

@Suite struct SortingTests {
    @Test(arguments: [0, 1, 2, 500]) func theOrderIsThatOfTheStandardLibrary(count: Int) {
        let numbers = (0..<count).map { ($0 + 1) * 7_919 % 1_009 }
        var (ascending, byLastDigit) = (numbers, numbers)
        ascending.sort()
        byLastDigit.sort { $0 % 10 < $1 % 10 }
        #expect(Set(numbers).sorted() == ascending)
        #expect(numbers.sorted { $0 % 10 < $1 % 10 } == byLastDigit)
    }
}
