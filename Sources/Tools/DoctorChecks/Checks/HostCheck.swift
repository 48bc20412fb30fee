/// Whether the host's power, swap and journal suit a load balancer.
enum HostCheck {
    /// Drop-ins are read in the order of their names, and Raspberry Pi OS has some up to 80. Without
    /// `--relinquish-var`, Debian 12's journald may leave the entries so far in memory.
    private static let keepJournal: String =
        "printf '[Journal]\\nStorage=persistent\\n' | sudo install -D -m 644 /dev/stdin "
        + "/etc/systemd/journald.conf.d/90-persistent.conf && sudo systemctl restart systemd-journald && "
        + "sudo journalctl --relinquish-var && sudo journalctl --flush"

    static func findings(_ facts: HostFacts) -> [Finding] {
        var findings: [Finding] = []
        if facts.isUndervolted == true {
            findings.append(
                .warning(
                    .host, "the supply voltage is too low: this node slows down, and may lose its link or restart",
                    advice: "Use a stronger power supply or a shorter cable. To see how often it happens:",
                    command: "sudo dmesg | grep -i voltage"))
        }
        if facts.maySwapDaemon {
            findings.append(
                .hint(
                    .host, "the memory cgroup is off, so lbd's data may be swapped out, which delays a failover",
                    advice: "Add cgroup_enable=memory to the kernel's command line (on a Pi, in "
                        + "/boot/firmware/cmdline.txt) and reboot, or turn swap off."))
        }
        if facts.isJournalVolatile {
            findings.append(
                .hint(
                    .host, "the journal is kept in memory, so a reboot or power cut erases the log of what led to it",
                    advice: "To keep it on the disk, at the cost of more writes:", command: keepJournal))
        }
        return findings
    }
}
