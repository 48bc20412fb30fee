import Testing
import Wire

@testable import Apps

@Suite struct ReviewScheduleTests {
    @Test(arguments: [(10, 500), (1_000, 500), (5_000, 1_500), (10_000, 3_000), (50_000, 3_000)])
    func aReviewWaitsForTheFailoverOfALargeCluster(objectCount: Int, waitMilliseconds: Int) {
        let home = Home()
        var review = Review(
            after: home.chronicle, of: home.statusBuilder, in: home.situation, at: home.moment, isSaveDue: false)
        review.objectCount = objectCount
        var schedule = ReviewSchedule(at: .zero)
        _ = schedule.begin(at: .zero)
        schedule.finish(review, at: .zero)

        let change = Instant.zero.advanced(by: .seconds(60))
        schedule.markOutdated(at: change)
        #expect(schedule.dueAt == change.advanced(by: .milliseconds(waitMilliseconds)))
    }
}
