---
argument_specs:
  main:
    short_description: Install, upgrade or remove lbd
    description:
      - Installs and configures lbd, enrolls the cluster, and waits until the nodes have joined.
      - Changes one node at a time, and stops if one fails. Needs root.
    options:
      lbd_state:
        description:
          - C(latest) also upgrades from I(lbd_repository).
          - C(absent) purges the package, and removes its apt source and its ufw rule.
        type: str
        choices: [present, latest, absent]
        default: present
      lbd_package:
        description: The path of a package on the control node. It upgrades an older version.
        type: str
      lbd_repository:
        description: The URL of an apt repository from C(make apt-repo), instead of I(lbd_package).
        type: str
      lbd_settings:
        description: The content of /etc/lbd/lbd.yaml, see lbd.yaml(5).
        type: dict
      lbd_pools:
        description:
          - The cluster's pools, as a mapping or a text with the key C(address-pools), see lbd-pools.yaml(5).
          - With the word C(dhcp), a cluster without pools gets its addresses from the router.
          - By default the pools stay as they are.
        type: raw
      lbd_notification_url:
        description: The URL that receives notifications. It is never logged.
        type: str
      lbd_kubeconfig:
        description: The path of an administrator's kubeconfig on a node. The default is that of k3s or kubeadm.
        type: str
      lbd_enroll_options:
        description: More options for C(lbd enroll), such as C(--reschedule).
        type: list
        elements: str
