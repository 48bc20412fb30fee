internal import Wire

extension Frame {
    /// The unicast frames that notify `client` that its address is at `mac`. Android's packet filter drops broadcast
    /// announcements, and Windows learns only from a request for its own address, to which the client also replies.
    static func unicastUpdateFrames(to client: Client, withMAC mac: MACAddress) -> [Frame] {
        switch (client.id.address, client.id.host) {
        case (.v4(let address), .v4(let host)):
            EthernetFrame.unicastARPRequestAndReply(of: address, at: mac, to: host, at: client.hardwareAddress).map {
                .arp($0)
            }
        case (.v6(let address), .v6(let host)):
            [.ndp(.unsolicitedAdvertisement(for: address, from: mac, to: host, at: client.hardwareAddress))]
        default: []
        }
    }

    /// The client that replies to such a request from the interface at `mac`; nil for any other frame.
    func senderOfUnicastARPReply(to mac: MACAddress) -> Client.ID? {
        guard case .arp(let frame) = self, frame.packet.operation == .reply, frame.destination == mac else {
            return nil
        }
        return Client.ID(of: .v4(frame.packet.targetProtocolAddress), host: .v4(frame.packet.senderProtocolAddress))
    }
}
