/// What WiFi means for the interfaces in use.
enum WirelessCheck {
    /// A wireless interface on which this node can announce addresses.
    struct Radio: Hashable {
        /// The interface.
        var name: String
        /// How many addresses this node announces there; nil without a daemon.
        var addressCount: Int?
        /// Whether it saves power; nil if its driver does not say.
        var savesPower: Bool?
    }

    static func findings(_ radios: [Radio]) -> [Finding] { radios.flatMap(findings) }

    private static func findings(_ radio: Radio) -> [Finding] {
        let name = radio.name
        let use =
            switch radio.addressCount {
            case let count? where count > 0: "it is in promiscuous mode, with \(count) announced"
            default: "it is in promiscuous mode while it announces an address"
            }
        let what = "\(name) is a Wi-Fi interface, which filters traffic for other addresses: \(use)"
        return [.fine(.wireless, what), power(radio)]
    }

    private static func power(_ radio: Radio) -> Finding {
        let name = radio.name
        let advice = "To turn it off permanently, set wifi.powersave = 2 in NetworkManager. Until the next reboot:"
        return switch radio.savesPower {
        case true?:
            .hint(
                .wireless, "power saving is on for \(name), so it answers ARP late or not at all",
                advice: advice, command: "sudo iw dev \(name) set power_save off")
        case false?: .fine(.wireless, "power saving is off for \(name)")
        case nil:
            .unknown(
                .wireless, "the driver of \(name) does not report whether power saving is on",
                advice: "Check it with:", command: "iw dev \(name) get power_save")
        }
    }
}
