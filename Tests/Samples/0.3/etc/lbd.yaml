# Settings of lbd on this node, explained in lbd.yaml(5). Each line that begins with #KEY is commented out and shows the
# default, or an example where there is none. After a change: sudo lbd check && sudo systemctl restart lbd

# This node's name in Kubernetes, as kubectl get nodes shows it; no default but the host's name.
#node: raspberrypi

# Whether this node may be the one that gives Services their addresses: auto (unless MetalLB's controller runs), always, never.
#allocate: auto

#kubernetes:
#  kubeconfig: /etc/lbd/kubeconfig
# The ConfigMap that holds the pools.
#  namespace: metallb-system
#  configMap: config
# Where lbd keeps its Leases.
#  leaseNamespace: lbd-system
# Serve the Services of this class alone; no default: those without a class.
#  loadBalancerClass: example.org/lbd

# The pools: a mirror of the ConfigMap, or the source where there is none.
#pools: /etc/lbd/pools.yaml

# What is kept over a restart, and over a boot.
#runtime: /run/lbd
#state: /var/lib/lbd

# The interfaces to answer on: regular expressions. All are included but those that are excluded.
#interfaces:
#  include: []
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
#  wireless: []

# How often an address is announced again; 0 for never.
#announcements:
#  refreshSeconds: 60

# Whether this node itself bears what it answers for: none, interface, dummy. Needs CAP_NET_ADMIN: see the manual.
#placement: none

# Whether an address is looked for on the network before a Service gets it.
#addresses:
#  probe: true
# What becomes of one that another host goes on using: defend it, or withdraw.
#  conflicts: defend
# Whether pools are refused that hold what no Service can have.
#  strict: false

# Which of the nodes that could answer for an address does.
#election:
#  failback: false
#  preferred: false
#  wiredFirst: true

# How the nodes find each other. No default for secretFile: the secret is in the cluster.
#gossip:
#  bind: 0.0.0.0
#  port: 7946
#  join: []
#  encrypted: true
#  secretFile: /etc/lbd/gossip-secret

# Where routers may connect to for BGP; no default: nowhere, lbd connects to them.
#bgp:
#  listen: 0.0.0.0

# Read and checked, not used yet.
#metrics:
#  listen: 127.0.0.1:7472
