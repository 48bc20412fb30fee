/// k3s's built-in load balancer, which competes with lbd for the same Services.
public enum ServiceLB {
    /// The file that `disableCommand` writes. k3s reads these files by name, and a later `disable:` replaces all
    /// earlier ones, so this one sorts last.
    public static let dropIn = "/etc/rancher/k3s/config.yaml.d/zz-lbd.yaml"

    /// The shell command that disables ServiceLB on one k3s server. `disable+` keeps what other files disable.
    public static let disableCommand =
        "echo 'disable+: [servicelb]' | sudo install -D -m 644 /dev/stdin \(dropIn) && sudo systemctl restart k3s"
}
