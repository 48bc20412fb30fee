/// The texts of `lbd --help` and `lbd help COMMAND`.
enum Help {
    /// The help of `command`, or the general one for nil and for a command that has none.
    static func text(of command: String?) -> String {
        command.flatMap { commands[$0] } ?? general
    }

    private static let general = """
        Usage: lbd COMMAND [OPTION…]

        A load balancer for Kubernetes on Raspberry Pis.

        Commands:
          run                  run the daemon (systemd does this for you)
          check [POOLS-FILE…]  check lbd.yaml and the pools for errors
          status [--all]       show what is down, and which node announces each Service
          doctor               find problems with this node, the network and the cluster
          enroll [--dhcp]      set up the cluster for lbd; run it on a control plane node
          notify               send a test notification
          cleanup              remove a stopped daemon's port forwards and nftables tables

        Options:
          -c, --config FILE    the settings file (default: /etc/lbd/lbd.yaml)
          --json               print JSON (status, doctor and enroll)
          -h, --help           show this help; `lbd help COMMAND` shows a command's options
          -V, --version        show the version

        Exit status: 0 success, 1 failure or problem found, 2 usage error, 69 no daemon, 78 invalid configuration.
        """

    private static let config = "-c, --config FILE    the settings file (default: /etc/lbd/lbd.yaml)"

    private static let commands = [
        "run": """
        Usage: lbd run [--config FILE]

        Run the daemon in the foreground until SIGTERM. Normally lbd.service does this.

        Options:
          \(config)

        Exit status: 0 stopped, 69 cannot start, 78 invalid configuration.
        """,
        "check": """
        Usage: lbd check [--config FILE] [POOLS-FILE…]

        Check the settings, the pools and the kubeconfig for errors, without contacting the cluster.
        With POOLS-FILE, check the pools in those files or directories; - is standard input.
        Other files in a directory are named and skipped. A Service that no pool can serve gets a warning.

        Options:
          \(config)

        Exit status: 0 no errors, 1 errors found or nothing to check.
        """,
        "status": """
        Usage: lbd status [--all] [--history] [--json] [--config FILE]

        Show the incidents and the apps as the daemon on this node sees them.

        Options:
          --all                also show nodes, pools, names, routes, the bypass and rescheduling
          --history            show recent events and their causes instead
          --json               print JSON
          \(config)

        Exit status: 0 success, 69 no daemon, 78 invalid configuration.
        """,
        "doctor": """
        Usage: lbd doctor [--json | --report] [--config FILE]

        Find problems with the Services, this node, the network and the cluster, and say how to fix each.
        Run it as root. It changes nothing.

        Options:
          --json               print JSON
          --report             add the system, settings, status and recent events for a bug report,
                               without secrets or public IP addresses
          \(config)

        Exit status: 0 no problems, 1 an error or a warning, 78 invalid configuration.
        """,
        "enroll": """
        Usage: lbd enroll [OPTION…]

        Set up the cluster for lbd: create its service account, RBAC rules and CRDs, and let the nodes join.
        Run it as root on a control plane node. It is safe to run again.

        Options:
          --dhcp               get Service addresses from your router, unless the cluster has pools
          --pools FILE         check the pools in FILE, and put them into the cluster; - is standard input
          --dry-run            say what would change, and change nothing
          --json               print what was changed and which nodes have joined, and no token
          --require-all-nodes  fail if a node has not joined
          --reschedule         let lbd evict an app's only pod from an unreachable node
          --no-reschedule      switch that off, and remove its rights and taints
          --print              only print the objects as YAML, without secrets, to keep in Git
          --kubeconfig FILE    the admin kubeconfig (default: $KUBECONFIG, or that of k3s, kubeadm, kubectl or k0s)
          --no-join            do not let nodes fetch their kubeconfig; you copy it to them
          --server URL         the API server's URL in the printed kubeconfig
          --keep-metallb       save MetalLB's custom resources, which uninstalling MetalLB deletes
          --remove-metallb-webhook
                               delete the webhook that an uninstalled MetalLB left behind
          \(config)

        At a terminal it prints a summary. Into a file or pipe it prints the nodes' kubeconfig, which holds a token.
        Over ssh or in Ansible, 2>&1 gives the summary and no token. So does --dhcp without --no-join or --server.

        Exit status: 0 success, 1 failure.
        """,
        "notify": """
        Usage: lbd notify [--config FILE]

        Send a test message to the URL in the file that `notifications.urlFile` names in lbd.yaml. Run it as root.

        Options:
          \(config)

        Exit status: 0 sent, 1 not sent, 78 invalid configuration.
        """,
        "cleanup": """
        Usage: lbd cleanup [--config FILE]

        Remove what a stopped daemon has left: its nftables tables, and the port forwards to addresses that no
        other node announces. Run it as root. Removing the package does this for you.

        Options:
          \(config)

        Exit status: 0 nothing remains, 1 failure, 78 invalid FILE.
        """,
    ]
}
