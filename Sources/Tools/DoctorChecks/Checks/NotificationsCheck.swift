import Reporting

/// Whether this node sends notifications. It sends none to find out.
enum NotificationsCheck {
    /// `isEnabled` is according to lbd.yaml, which the daemon reads only when it starts.
    static func findings(_ status: NodeStatus?, isEnabled: Bool) -> [Finding] {
        [finding(notifies: status?.notifies ?? isEnabled, problem: status?.notificationProblem, isEnabled: isEnabled)]
    }

    private static func finding(notifies: Bool, problem: String?, isEnabled: Bool) -> Finding {
        if notifies != isEnabled {
            return .warning(
                .notifications,
                "switched \(isEnabled ? "on" : "off") in lbd.yaml, but still \(notifies ? "on" : "off") in the daemon",
                advice: "Restart the daemon, which causes no failover:", command: "sudo systemctl restart lbd")
        }
        if let problem {
            return .warning(
                .notifications, problem, advice: "After the repair, send a test message:", command: "sudo lbd notify")
        }
        guard notifies else {
            return .hint(
                .notifications, "switched off: this node sends no message when something is down",
                advice: "To get messages on your phone, set notifications.urlFile in lbd.yaml on each node: see "
                    + "man lbd.yaml.")
        }
        return .fine(.notifications, "switched on; `sudo lbd notify` shows whether a message arrives")
    }
}
