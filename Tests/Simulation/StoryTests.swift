import Foundation
import Testing

/// lbd makes no false statement, leaves no outage silent, and raises no alarm for what was done on purpose.
@Suite struct StoryTests {
    /// All, or the one that `SIM_STORY` names.
    static let stories = Story.allCases.filter {
        ProcessInfo.processInfo.environment["SIM_STORY"] ?? "\($0)" == "\($0)"
    }

    static let runs = Seeds.batches(
        of: .stories, for: stories, onceFailed: [194_016: .wholeSwitch, 194_017: .muteNode])

    @Test(.slow, arguments: runs)
    func thePhoneGetsTheTruth(seeds: Seeds, story: Story) {
        for seed in seeds.numbers {
            guard let falsehood = story.falsehood(seed: seed) else { continue }
            let command = Seeds.command(for: seed, test: #function, suite: "StoryTests")
            Issue.record(
                "\(falsehood). Again: SIM_STORY=\(String(describing: story)) \(command)"
            )
        }
    }
}
