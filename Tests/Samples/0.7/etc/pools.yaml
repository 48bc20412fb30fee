# This file mirrors the ConfigMap metallb-system/config of the cluster. Edits made here are put back:
# make them there. It serves when this node starts while the API server is away.
address-pools:
- {name: home, protocol: layer2, addresses: [192.168.2.128/25, "fd00:2::1000-fd00:2::10ff"]}
- {name: far, protocol: bgp, addresses: [10.9.0.0/24], auto-assign: false}
- {name: router, protocol: layer2, addresses: [dhcp], auto-assign: false}
bfd-profiles:
- {name: slow, receive-interval: 1000, transmit-interval: 1000}
peers:
- {my-asn: 64512, peer-asn: 64513, peer-address: 192.168.2.1, bfd-profile: slow}
