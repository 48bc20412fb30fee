import KubeWatch
import Testing
import Wire

@testable import Bypass
@testable import Model

@Suite struct SweepsTests {
    private static let pod = SocketAddress(.v4(IPv4Address(rawValue: 0x0AF4_0102)), port: 8_080)

    private func step(
        _ redirect: Redirect, isListed: Bool = true, host: HostState.Reachability = .reachable,
        isBypassed: Bool = false, isOverdue: Bool = false
    ) -> Redirect.Step? {
        let slice = EndpointSlice(
            metadata: ObjectMeta(key: ObjectKey(namespace: "default", name: "web")), serviceName: "web",
            endpoints: isListed ? [EndpointSlice.Endpoint(nodeName: "pi2", address: "10.244.1.2")] : [])
        var table = Plan.Table()
        if isBypassed { table.routes[Destination(transport: .tcp, address: Self.pod)] = .nowhere }
        return Sweeps.Sweep(
            slices: EndpointSlices([slice]), hosts: ["pi2": HostState(.alive, host)], isOverdue: isOverdue
        )
        .step(for: redirect.union(.redirected), to: Self.pod, table)
    }

    @Test func aConnectionStaysUntilItsPodIsBack() {
        #expect(step([], isListed: false) == nil && step([], host: .unreachable) == nil)
        #expect(step([], isBypassed: true) == nil && step([]) == .close)
    }

    @Test func onlyAnIdleConnectionIsClosed() {
        #expect(step(.asked) == .watch([]) && step(.answered) == .watch([]))
        #expect(step(.asked, isOverdue: true) == .watch(.overdue) && step(.closing) == .delete)
    }

    @Test func sweepsFollowEachOtherUntilNothingIsLeft() {
        var (sweeps, overdue) = (Sweeps(), [Bool]())
        for number in 0..<6 {
            let now = Instant.zero.advanced(by: .seconds(number))
            let hasBegun = sweeps.begin(at: now)
            overdue.append(sweeps.isOverdue)
            sweeps.finish(hasMore: number < 5, at: now)
            let isEarly = sweeps.begin(at: now.advanced(by: .milliseconds(999)))
            #expect(hasBegun && !isEarly)
        }
        #expect(overdue == [false, false, false, false, true, true] && sweeps.nextDeadline == nil)
    }
}
