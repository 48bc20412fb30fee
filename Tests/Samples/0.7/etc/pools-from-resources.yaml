# This file mirrors the IPAddressPools and L2Advertisements of the cluster. Edits made here are put back:
# make them there. It serves when this node starts while the API server is away.
address-pools:
- name: "home"
  protocol: layer2
  addresses:
  - "192.168.2.128-192.168.2.200"
  auto-assign: true
  avoid-buggy-ips: false
# The resources themselves:
#| apiVersion: metallb.io/v1beta1
#| kind: IPAddressPool
#| metadata:
#|   name: "home"
#|   namespace: "metallb-system"
#| spec:
#|   addresses:
#|     - "192.168.2.128-192.168.2.200"
#| ---
#| apiVersion: metallb.io/v1beta1
#| kind: L2Advertisement
#| metadata:
#|   name: "home"
#|   namespace: "metallb-system"
#| spec:
#|   interfaces:
#|     - "eth0"
# These pools of the ConfigMap are in force too:
#> address-pools:
#> - name: "router"
#>   protocol: layer2
#>   addresses:
#>   - "dhcp"
#>   auto-assign: false
#>   avoid-buggy-ips: false
