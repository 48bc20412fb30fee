import EventLoop
import Foundation
import Glibc
import Testing

@Suite struct WorkerTests {
    /// Longer than any turn of the loop takes.
    private static let slowMicroseconds: useconds_t = 300_000

    @Test func theLoopGoesOnMeanwhile() throws {
        let loop = try Loop()
        let worker = try Worker(loop: loop)
        let ticks = DispatchSemaphore(value: 0)
        var ticker: EventLoop.Timer?
        ticker = try loop.timer {
            ticks.signal()
            ticker?.arm(at: loop.now.advanced(by: .milliseconds(1)))
        }
        ticker?.arm(at: loop.now)
        worker.run {
            // Only a tick after the start of the work counts.
            while ticks.wait(timeout: .now()) == .success {}
            return ticks.wait(timeout: .now() + 60) == .success
        } completion: { hasTicked in
            #expect(hasTicked)
            loop.exit(0)
        }
        #expect(try loop.run() == 0)
        ticker = nil
    }

    @Test func piecesAreDoneOneAfterTheOther() throws {
        let loop = try Loop()
        let worker = try Worker(loop: loop)
        var results: [Int] = []
        for number in 0..<100 {
            worker.run({ number }) { result in
                results.append(result)
                if results.count == 100 { loop.exit(0) }
            }
        }
        #expect(results.isEmpty)
        #expect(try loop.run() == 0)
        #expect(results == Array(0..<100))
    }

    @Test func aWorkerThatIsReleasedReportsNothing() throws {
        let loop = try Loop()
        var worker: Worker? = try Worker(loop: loop)
        worker?.run({ usleep(Self.slowMicroseconds) }) { Issue.record("nobody is there any more") }
        worker = nil
        let end = try loop.timer { loop.exit(0) }
        end.arm(at: loop.now.advanced(by: .milliseconds(500)))
        #expect(try loop.run() == 0)
        withExtendedLifetime((worker, end)) {}
    }

    @Test func aCompletionThatReleasesTheWorkerIsTheLast() throws {
        let loop = try Loop()
        var worker: Worker? = try Worker(loop: loop)
        var calls = 0
        let done = DispatchSemaphore(value: 0)
        for _ in 0..<3 {
            worker?.run {
                done.signal()
            } completion: { _ in
                (worker, calls) = (nil, calls + 1)
                loop.exit(0)
            }
        }
        for _ in 0..<3 { try #require(done.wait(timeout: .now() + 60) == .success) }
        _ = try loop.run()
        #expect(calls == 1)
    }
}
