import KubeWatch

/// Finds the data directory of a distribution, which people move off the SD card with `--data-dir`.
enum DataDirectory {
    /// Those of `program`, k3s or rke2: from the command line, the environment or the configuration files; then the
    /// default one. `root` is put before each path that is read.
    static func ofRancher(_ program: String, root: String = "") -> [String] {
        let units = ServiceUnit.all(of: program, root: root)
        let configured = (units.isEmpty ? [ServiceUnit()] : units).compactMap { unit in
            unit.command.values(ofOption: "data-dir", "d").last ?? unit.environment["\(program.uppercased())_DATA_DIR"]
                ?? K3sSettings(of: program, startedBy: unit, root: root).activeEntries("data-dir").last?.values.last
        }
        return absolute(configured + ["/var/lib/rancher/\(program)"])
    }

    /// Those of k0s, which takes it from the command line alone; then the default one.
    static func ofK0s(root: String = "") -> [String] {
        let units = ServiceUnit.all(of: "k0s", root: root)
        return absolute(units.compactMap { $0.command.values(ofOption: "data-dir").last } + ["/var/lib/k0s"])
    }

    /// Each once. A service starts in the root directory.
    private static func absolute(_ paths: [String]) -> [String] {
        var seen: Set<String> = []
        return paths.filter { !$0.isEmpty }.map { "/" + $0.split(separator: "/").joined(separator: "/") }
            .filter { seen.insert($0).inserted }
    }
}
