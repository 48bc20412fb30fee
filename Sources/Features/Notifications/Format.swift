import Config

/// What the server expects.
typealias Format = Configuration.Notifications.Format

extension Format {
    /// The format for a URL with this `host`, if the settings name none.
    init(host: String) {
        switch host.lowercased() {
        case "hooks.slack.com": self = .slack
        case "discord.com", "ptb.discord.com", "canary.discord.com", "discordapp.com": self = .discord
        case "api.telegram.org": self = .telegram
        default: self = .text
        }
    }

    /// How long to send nothing after a reply with this HTTP `status`; nil if the failure may be over at any moment.
    /// `retryAfterSeconds` is 0 without that header.
    func pause(afterStatus status: Int, retryAfterSeconds: Int) -> Duration? {
        switch status {
        case 429: .seconds(retryAfterSeconds > 0 ? min(retryAfterSeconds, 86_400) : 300)
        // ntfy allows an address, and so the whole home, one failed login a minute.
        case 401, 403: .seconds(1_800)
        // There the webhook or the bot is gone. At home, an ingress controller says so while the receiver is down.
        case 404, 410: self == .text || self == .json ? nil : .seconds(1_800)
        default: nil
        }
    }
}
