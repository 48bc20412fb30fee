import Wire

/// How a Reflector handles answers.
extension Reflector {
    /// The head of the answer to its request has come.
    mutating func receiveHead(status: Int, retryAfter: String?, _ outbox: inout Outbox) {
        switch state {
        case .idle, .waiting: break
        case .discovering(let request, var answer, let deadline):
            answer.receive(status: status, retryAfter: retryAfter)
            state = .discovering(request, answer, deadline: deadline)
        case .listing(var listing):
            state = .idle
            listing.answer.receive(status: status, retryAfter: retryAfter)
            state = .listing(listing)
        case .watching(var watching):
            state = .idle
            watching.answer.receive(status: status, retryAfter: retryAfter)
            state = .watching(watching)
            if status == 200, isInterrupted {
                // The server still has everything since `resourceVersion` and sends it now.
                sync(&outbox)
            }
        }
    }

    /// More of the body has come. The state is emptied meanwhile, so that its buffers are not copied.
    mutating func receive(_ bytes: [UInt8], at now: Instant, using rng: inout PRNG, _ outbox: inout Outbox) {
        let current = state
        state = .idle
        switch consume current {
        case .idle: break
        case .waiting(let until, let step): state = .waiting(until: until, step: step)
        case .discovering(let request, var answer, let deadline):
            answer.receive(bytes)
            state = .discovering(request, answer, deadline: deadline)
        case .listing(var listing):
            listing.answer.receive(bytes)
            state = .listing(listing)
            if listing.answer.isOversized {
                shrinkPages(at: now, using: &rng, &outbox)
            }
        case .watching(var watching):
            if watching.answer.status == 200 {
                let lines = watching.lines.append(bytes)
                state = .watching(watching)
                handleWatchLines(lines, at: now, using: &rng, &outbox)
            } else {
                watching.answer.receive(bytes)
                state = .watching(watching)
            }
        }
    }

    /// The answer is over.
    mutating func finish(
        failure: String?, at now: Instant, using rng: inout PRNG, _ outbox: inout Outbox
    ) -> Verdict {
        let ended = state
        state = .idle
        switch consume ended {
        case .idle: break
        case .waiting(let until, let step): state = .waiting(until: until, step: step)
        case .discovering(_, let answer, _):
            return finish(discovery: answer, failure: failure, at: now, using: &rng, &outbox)
        case .listing(var listing):
            return finish(&listing, failure: failure, at: now, using: &rng, &outbox)
        case .watching(let watching):
            return finish(watching, failure: failure, at: now, using: &rng, &outbox)
        }
        return .settled
    }

    /// Begins what is due, and gives up what is overdue.
    mutating func checkTime(at now: Instant, using rng: inout PRNG, _ outbox: inout Outbox) -> Verdict {
        guard let deadline, deadline <= now else { return .settled }
        switch state {
        case .idle: return .settled
        case .waiting(_, .list): list(at: now, &outbox)
        case .waiting(_, .watch): watch(at: now, using: &rng, &outbox)
        case .discovering, .listing: return giveUp(next: .list, at: now, using: &rng, &outbox)
        case .watching(let watching):
            if watching.answer.status == nil { return giveUp(next: stepAfterWatch, at: now, using: &rng, &outbox) }
            // The server did not end the watch in time. That says nothing about the connection.
            cancel(&outbox)
            goOn(after: watching, at: now, using: &rng, &outbox)
        }
        return .settled
    }

    private mutating func giveUp(
        next step: Step, at now: Instant, using rng: inout PRNG, _ outbox: inout Outbox
    ) -> Verdict {
        let reason = "the API server did not answer in time"
        cancel(&outbox)
        fail(reason, next: step, at: now, using: &rng, &outbox)
        return .overdue(reason: reason)
    }

    private mutating func finish(
        discovery answer: Answer, failure: String?, at now: Instant, using rng: inout PRNG, _ outbox: inout Outbox
    ) -> Verdict {
        if failure == nil, let versions = Discovery.versions(in: answer) {
            resource = Discovery(kind).resource(among: versions)
            if resource == nil { awaitDefinition(at: now, using: &rng, &outbox) } else { list(at: now, &outbox) }
            return .settled
        }
        return refuse(answer, failure: failure, next: .list, at: now, using: &rng, &outbox)
    }

    private mutating func finish(
        _ listing: inout Listing, failure: String?, at now: Instant, using rng: inout PRNG, _ outbox: inout Outbox
    ) -> Verdict {
        guard failure == nil, listing.answer.status == 200, let resource else {
            if listing.answer.status == 410 {
                relistAfterGone(at: now, using: &rng, &outbox)
                return .settled
            }
            // RBAC also refuses what has been removed meanwhile.
            if isDiscovered, listing.answer.status == 404 || listing.answer.status == 403 && kind.isRoute {
                self.resource = nil
            }
            if listing.answer.status == 404, kind.isRoute {
                awaitDefinition(at: now, using: &rng, &outbox)
                return .settled
            }
            if listing.answer.status == 404, Kind.custom.contains(kind) {
                // Not all of MetalLB's definitions are there: some are newer than others.
                end(&outbox)
                state = .waiting(until: now.advanced(by: Survey.period), step: .list)
                return .settled
            }
            return refuse(listing.answer, failure: failure, next: .list, at: now, using: &rng, &outbox)
        }
        guard let page = try? resource.schema.decode(ListPage.self, from: listing.answer.body) else {
            return refuse(listing.answer, failure: nil, next: .list, at: now, using: &rng, &outbox)
        }
        if isBehind(page) {
            outbox.history += 1
            enter(outbox.history)
        }
        for item in page.items {
            if let key = reportObject(item, &outbox) {
                listing.seen.insert(key)
            }
        }
        let version = listing.resourceVersion ?? page.resourceVersion
        if let continuation = page.continuation {
            listing.request = outbox.send(.get, resource.list(limit: pageObjects, continuation: continuation))
            listing.answer.resetKeepingCapacity()
            (listing.resourceVersion, listing.deadline) = (version, now.advanced(by: Limit.answer))
            state = .listing(listing)
        } else {
            complete(listing.seen, resourceVersion: version, at: now, using: &rng, &outbox)
        }
        return .settled
    }

    /// Whether a page is older than what was reported before. A list shows what a quorum of etcd knows, so etcd must
    /// have been restored from a backup.
    private func isBehind(_ page: ListPage) -> Bool {
        if let revision, let reached = UInt64(page.resourceVersion), reached < revision { return true }
        return page.items.contains { item in
            guard case .object(let object) = item, let told = known[object.metadata.key],
                told.uid == object.metadata.uid, let earlier = told.revision, let revision = object.metadata.revision
            else { return false }
            return revision < earlier
        }
    }

    /// The last page was read. Reports which objects are gone, and begins a watch.
    private mutating func complete(
        _ seen: Set<ObjectKey>, resourceVersion: String, at now: Instant, using rng: inout PRNG,
        _ outbox: inout Outbox
    ) {
        for key in known.keys.filter({ !seen.contains($0) }).sorted() {
            known[key] = nil
            outbox.reportChange(.deleted(kind, key))
        }
        self.resourceVersion = resourceVersion
        revision = UInt64(resourceVersion)
        sync(&outbox)
        finishList(.done(nil), &outbox)
        watch(at: now, using: &rng, &outbox)
    }

    private mutating func finish(
        _ watching: Watching, failure: String?, at now: Instant, using rng: inout PRNG, _ outbox: inout Outbox
    ) -> Verdict {
        switch watching.answer.status {
        case 200: break
        case 410:
            relistAfterGone(at: now, using: &rng, &outbox)
            return .settled
        // Not a list: it may be allowed, and would hide that the watch is not.
        case 403: return refuse(watching.answer, failure: failure, next: .watch, at: now, using: &rng, &outbox)
        case 400, 404: return refuse(watching.answer, failure: failure, next: .list, at: now, using: &rng, &outbox)
        default: return refuse(watching.answer, failure: failure, next: stepAfterWatch, at: now, using: &rng, &outbox)
        }
        if !watching.lines.isEmpty {
            // The next watch repeats the line that was cut off.
            outbox.droppedCount += 1
        }
        let isShort = !watching.hasTold && now < watching.start.advanced(by: Limit.shortWatch)
        if !isShort {
            backoff.reset()
        }
        if let failure {
            fail(failure, next: stepAfterWatch, at: now, using: &rng, &outbox)
        } else if isShort {
            pause(before: .watch, at: now, using: &rng)
        } else {
            goOn(after: watching, at: now, using: &rng, &outbox)
        }
        return .settled
    }

    /// What follows a watch that lasted its full time: the next watch. If not even a bookmark came, nothing shows that
    /// the server is up to date, so a list follows.
    private mutating func goOn(
        after watching: Watching, at now: Instant, using rng: inout PRNG, _ outbox: inout Outbox
    ) {
        if watching.hasTold {
            watch(at: now, using: &rng, &outbox)
        } else {
            list(at: now, &outbox)
        }
    }

    /// Handles an answer that does not help: tries again later.
    private mutating func refuse(
        _ answer: Answer, failure: String?, next step: Step, at now: Instant, using rng: inout PRNG,
        _ outbox: inout Outbox
    ) -> Verdict {
        if let failure, !answer.isRefusal {
            if answer.status == 200 {
                outbox.droppedCount += 1
            }
            fail(failure, next: step, at: now, using: &rng, &outbox)
            return answer.status == nil ? .unreachable : .settled
        }
        switch answer.status {
        case 200:
            outbox.droppedCount += 1
            fail("the answer is not the list that was asked for", next: step, at: now, using: &rng, &outbox)
        case 401:
            fail(
                outbox.refuseCredentials(answer.problem, at: now), next: step, after: answer.wait,
                outcome: answer.outcome,
                at: now, using: &rng, &outbox)
        case 403:
            forbid(answer.problem, next: step, after: answer.wait, at: now, using: &rng, &outbox)
        default:
            fail(
                "cannot list or watch \(kind.rawValue)s: \(answer.problem)", next: step, after: answer.wait,
                outcome: answer.outcome, at: now, using: &rng, &outbox)
        }
        return .settled
    }

    /// A page exceeded the limit: lists anew with smaller pages, down to one object.
    private mutating func shrinkPages(at now: Instant, using rng: inout PRNG, _ outbox: inout Outbox) {
        outbox.droppedCount += 1
        cancel(&outbox)
        if pageObjects > 1 {
            pageObjects = max(1, pageObjects / 4)
            list(at: now, &outbox)
        } else {
            fail("an object is too large", next: .list, at: now, using: &rng, &outbox)
        }
    }
}
