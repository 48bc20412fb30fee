internal import Glibc

/// The user that the daemon runs as. When root looks for errors, this shows which files the daemon cannot read.
package enum DaemonUser {
    /// The user of lbd.service.
    static let name = "lbd"

    /// Rights as stat(2) shows them for others.
    private static let read: mode_t = 4
    private static let search: mode_t = 1
    /// The most groups of a user that count.
    private static let groupLimit = 64

    /// Why the daemon, which runs as the user `name`, cannot read the file at `path`, and what helps; nil if it can, or
    /// the file is missing.
    package static func objection(toReading path: String, as name: String = name) -> String? {
        guard isRefused(path, to: name) else { return nil }
        return
            "the daemon runs as the user \(name) and has no permission to read it: run chown root:\(name) \(path) and "
            + "chmod 640 \(path)"
    }

    private static func isRefused(_ path: String, to name: String) -> Bool {
        guard geteuid() == 0 else { return access(path, R_OK) != 0 && errno == EACCES }
        guard let user = getpwnam(name)?.pointee, let real = realpath(path, nil) else { return false }
        defer { free(real) }
        var groups = [gid_t](repeating: user.pw_gid, count: groupLimit)
        var count = Int32(groupLimit)
        _ = getgrouplist(name, user.pw_gid, &groups, &count)

        /// Whether the user lacks a right to a file or folder.
        func lacks(_ right: mode_t, to path: String) -> Bool {
            var status = stat()
            guard stat(path, &status) == 0 else { return false }
            let shift: mode_t = status.st_uid == user.pw_uid ? 6 : groups.contains(status.st_gid) ? 3 : 0
            return status.st_mode >> shift & right == 0
        }
        let file = String(cString: real)
        let folders = file.indices.filter { file[$0] == "/" }.map { String(file[...$0]) }
        return lacks(read, to: file) || folders.contains { lacks(search, to: $0) }
    }
}
