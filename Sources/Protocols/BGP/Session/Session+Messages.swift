internal import Wire

/// How the peer's messages are handled.
extension Session {
    mutating func receive(_ bytes: ArraySlice<UInt8>, on id: Int, in turn: inout Turn) {
        guard let index = index(of: id), connections[index].phase != .connecting else { return }
        connections[index].decoder.append(bytes)
        // A message can end this connection or another one.
        while let index = self.index(of: id) {
            do throws(BGPError) {
                guard let message = try connections[index].decoder.next(connections[index].codec) else { return }
                try receive(message, on: index, in: &turn)
            } catch {
                return fail(id, error, in: &turn)
            }
        }
    }

    private mutating func receive(_ message: Message, on index: Int, in turn: inout Turn) throws(BGPError) {
        let connection = connections[index]
        switch (connection.phase, message) {
        case (_, .notification(let notification)):
            end(connection.id, .told(notification), in: &turn)
        case (.openSent, .open(let open)):
            try negotiate(open, on: index, in: &turn)
        case (.openConfirm, .keepalive):
            establish(index, in: &turn)
        case (.established, .keepalive):
            renewHold(index, at: turn.now)
        case (.established, .update(let update)):
            renewHold(index, at: turn.now)
            routesReceived += UInt64(update.announced.count + (update.reach?.prefixes.count ?? 0))
        case (.established, .routeRefresh(let family, let subtype)):
            renewHold(index, at: turn.now)
            if subtype == 0 { routes.refresh(family) }
        default:
            throw .unexpectedMessage(in: connection.state)
        }
    }

    // MARK: OPEN

    private mutating func negotiate(_ open: Open, on index: Int, in turn: inout Turn) throws(BGPError) {
        let negotiation = try Negotiation(open, settings)
        let id = connections[index].id
        guard outlives(index, negotiation, in: &turn), let index = self.index(of: id) else { return }
        connections[index].phase = .openConfirm
        connections[index].negotiation = negotiation
        connections[index].codec = negotiation.codec
        // Without a hold time, the deadline for the OPEN also applies to the KEEPALIVE that ends this state.
        if negotiation.holdTime != nil { renewHold(index, at: turn.now) }
        send(connections[index].codec.encode(.keepalive), on: index, in: &turn)
    }

    /// Whether a connection whose OPEN has come survives beside another one (RFC 4271 section 6.8). If both sides
    /// connected at once, the connection of the speaker with the higher identifier survives; if these are equal, that
    /// of the higher AS number (RFC 6286).
    private mutating func outlives(_ index: Int, _ negotiation: Negotiation, in turn: inout Turn) -> Bool {
        let connection = connections[index]
        let collision = Notification.cease(.connectionCollisionResolution)
        for other in connections where other.id != connection.id {
            switch other.phase {
            case .connecting, .openSent:
                // Decided when the other connection has come as far.
                continue
            case .openConfirm:
                let keepsOutgoing =
                    (settings.routerID, settings.localASN) > (negotiation.routerID, negotiation.asn)
                guard connection.isOutgoing == keepsOutgoing else {
                    close(connection, telling: collision, in: &turn)
                    return false
                }
                close(other, telling: collision, in: &turn)
            case .established:
                guard other.negotiation?.peerRestart != nil else {
                    close(connection, telling: collision, in: &turn)
                    return false
                }
                // The peer has restarted, and this side has not noticed the end of the old connection (RFC 4724 section
                // 4.2).
                end(other.id, .replaced, in: &turn)
            }
        }
        return true
    }

    private mutating func establish(_ index: Int, in turn: inout Turn) {
        let id = connections[index].id
        for other in connections where other.id != id {
            close(other, telling: .cease(.connectionCollisionResolution), in: &turn)
        }
        guard let index = self.index(of: id), let negotiation = connections[index].negotiation else { return }
        connections[index].phase = .established
        renewHold(index, at: turn.now)
        establishedAt = turn.now
        retryAt = nil
        routes.begin(negotiation.families)
        turn.report(.up(negotiation))
    }
}
