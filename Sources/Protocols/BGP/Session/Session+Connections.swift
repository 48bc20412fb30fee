internal import Wire

/// How connections are made, accepted and closed.
extension Session {
    /// The index of the connection `id`; nil if there is none.
    func index(of id: Int) -> Int? { connections.firstIndex { $0.id == id } }

    private mutating func add(isOutgoing: Bool, _ phase: Connection.Phase) -> Int {
        lastConnectionID += 1
        connections.append(Connection(id: lastConnectionID, isOutgoing: isOutgoing, phase: phase))
        return lastConnectionID
    }

    // MARK: The beginning

    /// Connects if that is due. If the peer's own connection is under way, waits for that.
    mutating func connectIfDue(in turn: inout Turn) {
        guard let due = retryAt, due <= turn.now else { return }
        guard connections.isEmpty else {
            retryAt = turn.now.advanced(by: turn.rng.shortened(backoff.next(), to: 0.75...1))
            return
        }
        retryAt = nil
        let id = add(isOutgoing: true, .connecting)
        connections[connections.count - 1].deadline = turn.now.advanced(by: settings.timing.connectTimeout)
        turn.emit(.connect(id))
    }

    mutating func connected(_ id: Int, _ localAddress: IPAddress, in turn: inout Turn) {
        guard let index = index(of: id), connections[index].phase == .connecting else { return }
        open(index, localAddress, in: &turn)
    }

    mutating func accept(_ localAddress: IPAddress, in turn: inout Turn) {
        guard mode == .running, idleUntil == nil else {
            turn.emit(.refuse)
            return
        }
        // A peer that connects again has given up its previous connection.
        for old in connections where !old.isOutgoing && old.phase != .established { close(old, in: &turn) }
        turn.emit(.take(add(isOutgoing: false, .openSent)))
        open(connections.count - 1, localAddress, in: &turn)
    }

    private mutating func open(_ index: Int, _ localAddress: IPAddress, in turn: inout Turn) {
        connections[index].phase = .openSent
        connections[index].localAddress = localAddress
        connections[index].deadline = turn.now.advanced(by: settings.timing.openTimeout)
        let open = settings.open(isRestarting: isRestarting)
        send(connections[index].codec.encode(.open(open)), on: index, in: &turn)
    }

    // MARK: Signs of life

    /// Sends bytes. They count as a sign of life, so the next KEEPALIVE is postponed.
    mutating func send(_ bytes: [UInt8], on index: Int, in turn: inout Turn) {
        turn.emit(.send(bytes, on: connections[index].id))
        if connections[index].sendDeadline == nil {
            let longest = max(
                settings.timing.shortestSendHold, (connections[index].negotiation?.holdTime ?? .zero) * 2)
            connections[index].sendDeadline = turn.now.advanced(by: longest)
        }
        scheduleKeepalive(index, in: &turn)
    }

    private mutating func scheduleKeepalive(_ index: Int, in turn: inout Turn) {
        guard let interval = connections[index].negotiation?.keepaliveInterval else { return }
        connections[index].keepaliveAt = turn.now.advanced(by: turn.rng.shortened(interval, to: 0.75...1))
    }

    mutating func keepAlive(in turn: inout Turn) {
        for index in connections.indices {
            guard let due = connections[index].keepaliveAt, due <= turn.now else { continue }
            if connections[index].sendDeadline == nil {
                send(connections[index].codec.encode(.keepalive), on: index, in: &turn)
            } else {
                // The waiting bytes will be a sign of life.
                scheduleKeepalive(index, in: &turn)
            }
        }
    }

    /// The peer has sent something: the hold time begins anew.
    mutating func renewHold(_ index: Int, at now: Instant) {
        connections[index].deadline = connections[index].negotiation?.holdTime.map { now.advanced(by: $0) }
    }

    // MARK: The end

    /// Ends the connections whose deadline has passed.
    mutating func expireConnections(in turn: inout Turn) {
        for connection in connections {
            if let due = connection.deadline, due <= turn.now {
                if connection.phase == .connecting {
                    end(connection.id, .unreachable("no answer"), in: &turn)
                } else {
                    fail(connection.id, .holdTimerExpired, in: &turn)
                }
            } else if connection.phase == .established, let due = connection.sendDeadline, due <= turn.now {
                fail(connection.id, .sendHoldTimerExpired, in: &turn)
            }
        }
    }

    /// Ends a connection because of an error of the peer.
    mutating func fail(_ id: Int, _ error: BGPError, in turn: inout Turn) {
        end(id, .error(error), telling: error.notification, in: &turn)
    }

    mutating func loseByBFD(in turn: inout Turn) {
        guard let established else { return }
        end(connections[established].id, .bfdDown, telling: .cease(.bfdDown), in: &turn)
    }

    /// Closes a connection that another one replaces, or that ends with the session.
    mutating func close(_ connection: Connection, telling notification: Notification? = nil, in turn: inout Turn) {
        connections.removeAll { $0.id == connection.id }
        if let notification, connection.phase != .connecting {
            turn.emit(.send(connection.codec.encode(.notification(notification)), on: connection.id))
        }
        turn.emit(.close(connection.id))
    }

    /// Ends a connection. If it is the last one, the session or the attempt ends with it.
    mutating func end(
        _ id: Int, _ cause: Cause, telling notification: Notification? = nil, isClosed: Bool = false,
        in turn: inout Turn
    ) {
        guard let index = index(of: id) else { return }
        let connection = connections[index]
        if isClosed {
            connections.remove(at: index)
        } else {
            close(connection, telling: notification, in: &turn)
        }
        if connection.phase == .established {
            lose(cause, in: &turn)
        } else if connections.isEmpty {
            if lastCause != cause { turn.report(.failed(cause)) }
        } else {
            return
        }
        lastCause = cause
        guard mode == .running, connections.isEmpty else { return }
        retry(after: cause, in: &turn)
    }

    private mutating func lose(_ cause: Cause, in turn: inout Turn) {
        if let establishedAt, establishedAt.duration(to: turn.now) >= settings.timing.stableTime { backoff.reset() }
        establishedAt = nil
        routes.end()
        turn.report(.down(cause))
    }

    private mutating func retry(after cause: Cause, in turn: inout Turn) {
        let now = turn.now
        switch cause {
        case .told, .error: idleUntil = now.advanced(by: settings.timing.idleHold)
        case .unreachable, .disconnected, .bfdDown, .replaced, .stopped: idleUntil = nil
        }
        let due = now.advanced(by: turn.rng.shortened(backoff.next(), to: 0.75...1))
        retryAt = settings.isPassive ? nil : max(due, idleUntil ?? due)
    }
}
