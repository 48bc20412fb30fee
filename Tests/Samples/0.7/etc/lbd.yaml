# Reference for /etc/lbd/lbd.yaml: every key with its default, or with an example where the comment says so.
# lbd.yaml(5) has the details. Copy the lines that you need and remove the leading #. An indented key also needs the
# line of its section: "probe:" goes under "addresses:".
#
# After a change: sudo lbd check && sudo systemctl restart lbd

# This node's name, as "kubectl get nodes" shows it. Example; the default is the hostname.
#node: raspberrypi

# Whether this node may be the leader, which assigns addresses to Services: always, never, or auto (yes, unless
# MetalLB's controller is running).
#allocate: auto

# Whether this node publishes the names of Services in .local (mDNS).
#names: true

# Whether this node redirects connections away from the pods of a failed node. Needs kube-proxy.
#bypass: true

# Whether the annotation lbd.io/forward may open a Service's ports to the Internet, by asking the router to forward
# them. Set it on all nodes.
#portForwarding: false

#kubernetes:
# Set to false on hosts without a cluster. lbd then serves only hostAddresses.
#  enabled: true
#  kubeconfig: /etc/lbd/kubeconfig
# The namespace of the pools, and the name of their ConfigMap. The default namespace is the one in which "lbd enroll"
# found MetalLB, otherwise metallb-system.
#  namespace: metallb-system
#  configMap: config
# The namespace of lbd's Leases. Must be the same on all nodes.
#  leaseNamespace: lbd-system
# Serve only the Services of this class. Example; by default lbd serves lbd.io/lbd and Services without a class.
#  loadBalancerClass: example.org/lbd

# The pools file. It mirrors the cluster's pools. If the cluster has none, lbd reads the pools from this file.
#pools: /etc/lbd/pools.yaml

# The directories for data that survives a restart of lbd (runtime) and a reboot (state).
#runtime: /run/lbd
#state: /var/lib/lbd

# The interfaces on which lbd announces addresses, as regular expressions.
#interfaces:
# Use only these. An empty list means all.
#  include: []
# Never use these. Your list replaces the default list.
#  exclude:
#  - ^docker.*
#  - ^cbr.*
#  - ^dummy.*
#  - ^virbr.*
#  - ^lxcbr.*
#  - ^veth.*
#  - ^lo$
#  - ^cali.*
#  - ^tunl.*
#  - ^flannel.*
#  - ^kube-ipvs.*
#  - ^cni.*
#  - ^nodelocaldns.*
#  - ^lxc.*
# Treat these as Wi-Fi although the kernel does not report them so, such as a bridge over Wi-Fi.
#  wireless: []

# How often lbd repeats the gratuitous ARP or NDP advertisement of each address; 0 for never.
#announcements:
#  refreshSeconds: 60

# Where the owner of an address configures it: none (kube-proxy handles the traffic), interface (on the announcing
# interface) or dummy (on the interface lbd0).
#placement: none

#addresses:
# Whether the leader checks that no other host uses an address before it assigns it.
#  probe: true
# What to do if another host keeps using a Service's address: defend (keep announcing it) or withdraw.
#  conflicts: defend
# Whether to reject pools that contain unusable addresses, such as a node's or the gateway's.
#  strict: false

# Which of the eligible nodes announces an address.
#election:
# Whether this node takes its addresses back after it has recovered.
#  failback: false
# Whether an address moves to the node with the Service's pod, and takes its open connections along.
#  followPods: true
# Whether this node ranks before the nodes without this setting.
#  preferred: false
# Whether this node ranks after the wired nodes if it has only Wi-Fi.
#  wiredFirst: true

# Virtual IPs (VIPs) that belong to the hosts and not to a Service, such as one for the API server. The health check is
# kubernetes, tcp://ADDRESS:PORT, http://ADDRESS[:PORT]/PATH (or https) or none. Example; the default is no VIP.
#hostAddresses:
#- address: 192.168.2.10
#  check: kubernetes

# The protocol by which the nodes detect failures and agree on owners, without the API server.
#gossip:
#  bind: 0.0.0.0
# UDP and TCP. Must be the same on all nodes.
#  port: 7946
# More members to contact, as ADDRESS or ADDRESS:PORT. lbd finds the nodes of the cluster by itself.
#  join: []
#  encrypted: true
# A file with the shared secret. Example; by default the secret comes from the cluster.
#  secretFile: /etc/lbd/gossip-secret

# Where lbd accepts BGP connections. Port 179 needs CAP_NET_BIND_SERVICE: see lbd.yaml(5). Example; by default lbd does
# not listen, and connects to the routers itself.
#bgp:
#  listen: 0.0.0.0

# Where lbd serves the status page and the Prometheus metrics: ADDRESS:PORT, open to every host that can reach it, or
# none. Example; the default is port 7472 on all addresses, for clients in the node's networks and for pods only.
#metrics:
#  listen: 127.0.0.1:7472

# Where lbd posts a message when something has been down for 30 s, and when that ends. Test it with: sudo lbd notify
#notifications:
# A file with the URL, such as that of an ntfy topic. Example; by default lbd sends nothing.
#  urlFile: /etc/lbd/notification-url
# text for ntfy, json for a webhook, slack, discord or telegram. Example; by default the URL's host decides.
#  format: text
