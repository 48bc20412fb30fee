import Testing
import Wire

@testable import KubeWatch

/// Writes as literal requests.
@Suite struct WriteEncodingTests {
    static let wallTime = "2026-11-24T00:00:00.123456Z"

    private func encode(_ write: Write) throws -> (method: Request.Method, path: String, type: String, body: String) {
        var rng = PRNG(seed: 1)
        let encoded = try #require(write.encoded(wallTime: Self.wallTime, using: &rng))
        let body = try #require(encoded.body)
        return (encoded.method, encoded.path, body.contentType, String(decoding: body.bytes, as: UTF8.self))
    }

    private static let service = ObjectMeta(
        key: ObjectKey(namespace: "kube-verify", name: "kube-verify"), uid: "8c6a", resourceVersion: "812")

    /// A Secret is read by its name alone, so that a role can be limited to it.
    @Test func aSecretIsReported() throws {
        var conversation = Conversation([.service])
        let watch = conversation.openEmptyWatch()
        let key = ObjectKey(namespace: "metallb-system", name: "router")
        let sent = conversation.handle(.write(7, .readSecret(key), wallTime: Self.wallTime))
        #expect(sent.paths == ["/api/v1/namespaces/metallb-system/secrets/router"] && sent.requests[0].body == nil)
        let body =
            #"{"kind":"Secret","metadata":{"name":"router","namespace":"metallb-system"},"#
            + #""data":{"password":"aMOk"}}"#
        let answer = conversation.answer(sent.requests[0], 200, body)
        let secret = Secret(metadata: ObjectMeta(key: key), secretKey: nil, password: Array("h\u{e4}".utf8))
        #expect(answer.changes == [.upserted(.secret(secret))])
        #expect(answer.outcomes == [7: .done(ObjectMeta(key: key))])
        _ = watch
    }

    @Test func aStatusIsAConditionalMergePatch() throws {
        let request = try encode(
            .serviceStatus(Self.service, ingress: ["192.168.2.129", "fd00::240"], pool: "home"))
        #expect(request.method == .patch)
        #expect(request.path == "/api/v1/namespaces/kube-verify/services/kube-verify/status")
        #expect(request.type == "application/merge-patch+json")
        #expect(
            request.body
                == #"{"metadata":{"annotations":{"metallb.io/ip-allocated-from-pool":"home"},"resourceVersion":"812"},"#
                + #""status":{"loadBalancer":{"ingress":[{"ip":"192.168.2.129"},{"ip":"fd00::240"}]}}}"#)
    }

    @Test func anEmptyStatusIsRemoved() throws {
        let request = try encode(.serviceStatus(Self.service, ingress: []))
        #expect(
            request.body
                == #"{"metadata":{"annotations":{"metallb.io/ip-allocated-from-pool":null},"resourceVersion":"812"},"#
                + #""status":{"loadBalancer":{"ingress":null}}}"#)
    }

    /// What `kubectl get servicel2statuses,servicebgpstatuses,ipaddresspools` shows.
    @Test func theStatusesOfMetalLBsResources() throws {
        let metadata = ObjectMeta(key: ObjectKey(namespace: "metallb-system", name: "l2-1"))
        let web = ObjectKey(namespace: "shop", name: "web")
        let near = ServiceAnnouncement(
            kind: .serviceL2Status, metadata: metadata, service: web, node: "pi1", places: ["eth0"])
        let group = "/apis/metallb.io/v1beta1/namespaces/metallb-system"
        let creation = try encode(.createAnnouncement(near))
        #expect(creation.method == .post && creation.path == "\(group)/servicel2statuses")
        #expect(
            creation.body
                == #"{"apiVersion":"metallb.io/v1beta1","kind":"ServiceL2Status","metadata":{"labels":"#
                + #"{"app.kubernetes.io/managed-by":"lbd","metallb.io/node":"pi1","metallb.io/service-name":"web","#
                + #""metallb.io/service-namespace":"shop"},"name":"l2-1","namespace":"metallb-system"}}"#)
        let status = try encode(.announcementStatus(near))
        #expect(status.method == .patch && status.path == "\(group)/servicel2statuses/l2-1/status")
        #expect(
            status.body
                == #"{"status":{"interfaces":[{"name":"eth0"}],"node":"pi1","serviceName":"web","#
                + #""serviceNamespace":"shop"}}"#)
        var far = near
        far.kind = .serviceBGPStatus
        #expect(try encode(.announcementStatus(far)).path == "\(group)/servicebgpstatuses/l2-1/status")
        #expect(try encode(.announcementStatus(far)).body.contains(#""peers":["eth0"]"#))
        let pool = try encode(
            .poolStatus(
                ObjectKey(namespace: "metallb-system", name: "home"),
                PoolStatus(assignedIPv4: 1, assignedIPv6: 2, availableIPv4: 3, availableIPv6: 4)))
        #expect(pool.path == "\(group)/ipaddresspools/home/status")
        #expect(
            pool.body
                == #"{"status":{"assignedIPv4":1,"assignedIPv6":2,"availableIPv4":3,"availableIPv6":4}}"#)
    }

    @Test func anAnnouncementIsDeleted() throws {
        var rng = PRNG(seed: 1)
        let metadata = ObjectMeta(key: ObjectKey(namespace: "metallb-system", name: "l2-1"))
        let old = ServiceAnnouncement(kind: .serviceL2Status, metadata: metadata, service: metadata.key, node: "pi1")
        let encoded = try #require(Write.deleteAnnouncement(old).encoded(wallTime: Self.wallTime, using: &rng))
        #expect(encoded.method == .delete && encoded.path.hasSuffix("/servicel2statuses/l2-1") && encoded.body == nil)
    }

    private static let lease = Lease(
        metadata: ObjectMeta(key: ObjectKey(namespace: "lbd-system", name: "lbd-node-pi1"), resourceVersion: "9"),
        addresses: "192.168.2.11/24", holderIdentity: "pi1", durationSeconds: 40, transitions: 2)

    @Test func aLeaseIsCreatedAsClientGoDoes() throws {
        let request = try encode(.createLease(Self.lease))
        #expect(request.method == .post)
        #expect(request.path == "/apis/coordination.k8s.io/v1/namespaces/lbd-system/leases")
        #expect(request.type == "application/json")
        #expect(
            request.body
                == #"{"apiVersion":"coordination.k8s.io/v1","kind":"Lease","metadata":{"annotations":"#
                + #"{"lbd.io/addresses":"192.168.2.11/24"},"name":"lbd-node-pi1","namespace":"lbd-system"},"#
                + #""spec":{"acquireTime":"2026-11-24T00:00:00.123456Z","holderIdentity":"pi1","#
                + #""leaseDurationSeconds":40,"leaseTransitions":2,"renewTime":"2026-11-24T00:00:00.123456Z"}}"#)
    }

    @Test func aRenewalKeepsTheTimeOfAcquisition() throws {
        let request = try encode(.updateLease(Self.lease, acquiring: false))
        #expect(request.method == .patch)
        #expect(request.path == "/apis/coordination.k8s.io/v1/namespaces/lbd-system/leases/lbd-node-pi1")
        #expect(request.type == "application/merge-patch+json")
        #expect(
            request.body
                == #"{"metadata":{"annotations":{"lbd.io/addresses":"192.168.2.11/24"},"resourceVersion":"9"},"#
                + #""spec":{"holderIdentity":"pi1","leaseDurationSeconds":40,"leaseTransitions":2,"#
                + #""renewTime":"2026-11-24T00:00:00.123456Z"}}"#)
    }

    @Test func anAcquisitionSetsBothTimes() throws {
        let request = try encode(.updateLease(Self.lease, acquiring: true))
        #expect(request.body.contains(#""acquireTime":"2026-11-24T00:00:00.123456Z""#))
        #expect(request.body.contains(#""renewTime":"2026-11-24T00:00:00.123456Z""#))
    }

    @Test func aLeaseIsDeletedOnlyInTheCopyAtHand() throws {
        var metadata = Self.lease.metadata
        metadata.uid = "77"
        let request = try encode(.deleteLease(metadata))
        #expect(request.method == .delete)
        #expect(request.path == "/apis/coordination.k8s.io/v1/namespaces/lbd-system/leases/lbd-node-pi1")
        #expect(
            request.body
                == #"{"apiVersion":"v1","kind":"DeleteOptions","preconditions":{"resourceVersion":"9","uid":"77"}}"#)
    }

    @Test func anEventNamesItsObject() throws {
        let record = EventRecord(
            kind: .service, object: Self.service, level: .normal, reason: "IPAllocated",
            message: #"Assigned IP "192.168.2.129""#)
        let request = try encode(.event(record))
        #expect(request.method == .post)
        #expect(request.path == "/api/v1/namespaces/kube-verify/events")
        // SplitMix64's first output for the seed 1.
        #expect(
            request.body
                == #"{"apiVersion":"v1","count":1,"firstTimestamp":"2026-11-24T00:00:00Z","involvedObject":"#
                + #"{"apiVersion":"v1","kind":"Service","name":"kube-verify","namespace":"kube-verify","#
                + #""resourceVersion":"812","uid":"8c6a"},"kind":"Event","lastTimestamp":"2026-11-24T00:00:00Z","#
                + #""message":"Assigned IP \"192.168.2.129\"","metadata":{"name":"kube-verify.910a2dec89025cc1","#
                + #""namespace":"kube-verify"},"reason":"IPAllocated","reportingComponent":"lbd","#
                + #""reportingInstance":"","source":{"component":"lbd"},"type":"Normal"}"#)
    }

    @Test func anEventAboutANodeStandsInTheDefaultNamespace() throws {
        let node = ObjectMeta(key: ObjectKey(namespace: "", name: "gooseberry"), uid: "1", resourceVersion: "2")
        let request = try encode(
            .event(EventRecord(kind: .node, object: node, level: .warning, reason: "Odd", message: "odd")))
        #expect(request.path == "/api/v1/namespaces/default/events")
        #expect(
            request.body.contains(
                #""involvedObject":{"apiVersion":"v1","kind":"Node","name":"gooseberry","resourceVersion":"2","uid":"1"}"#
            ))
    }

    @Test func aSecretIsCreated() throws {
        let metadata = ObjectMeta(key: ObjectKey(namespace: "metallb-system", name: "memberlist"))
        let request = try encode(.createSecret(Secret(metadata: metadata, secretKey: Array("YWJj\n".utf8))))
        #expect(request.method == .post)
        #expect(request.path == "/api/v1/namespaces/metallb-system/secrets")
        #expect(request.type == "application/json")
        #expect(
            request.body
                == #"{"apiVersion":"v1","data":{"secretkey":"WVdKago="},"kind":"Secret","metadata":{"name":"memberlist","#
                + #""namespace":"metallb-system"},"type":"Opaque"}"#)
    }

    @Test func anEventKeepsWithinTheServersLimits() throws {
        let long = String(repeating: "a", count: 253)
        let object = ObjectMeta(key: ObjectKey(namespace: "x", name: long))
        let message = String(repeating: "m", count: 2000)
        let request = try encode(
            .event(EventRecord(kind: .configMap, object: object, level: .warning, reason: "R", message: message)))
        #expect(request.body.contains(#""name":"\#(long.prefix(236)).910a2dec89025cc1""#))
        #expect(request.body.contains("\"" + String(repeating: "m", count: 1024) + "\""))
    }

    @Test func namesAreEncodedInPaths() throws {
        let object = ObjectMeta(key: ObjectKey(namespace: "a/b", name: "c?d ä"))
        #expect(
            try encode(.serviceStatus(object, ingress: [])).path
                == "/api/v1/namespaces/a%2Fb/services/c%3Fd%20%C3%A4/status")
    }
}
