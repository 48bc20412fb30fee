import Wire

/// Whether another program on this node is set up for an address of `hostAddresses`.
enum HostAddressCheck {
    /// A file that names such an address.
    struct ConflictingFile: Hashable {
        /// The address.
        var address: IPAddress
        /// `keepalived` or `kube-vip`.
        var program: String
        /// The file's path.
        var path: String
    }

    static func findings(_ addresses: [IPAddress], conflictingFiles rivals: [ConflictingFile]) -> [Finding] {
        guard !addresses.isEmpty else { return [] }
        guard !rivals.isEmpty else {
            return [.fine(.hostAddresses, "neither keepalived nor kube-vip is configured for them on this node")]
        }
        return rivals.map { rival in
            .error(
                .hostAddresses,
                "\(rival.path) makes \(rival.program) announce \(rival.address), which is also in hostAddresses: "
                    + "clients alternate between two hosts",
                advice:
                    "On each node, remove the address from \(rival.path) and restart \(rival.program). lbd takes it "
                    + "over in about ten seconds.")
        }
    }
}
