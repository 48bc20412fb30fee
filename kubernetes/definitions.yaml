# MetalLB's custom resources, for clusters without MetalLB: `lbd enroll` creates the CRDs that are missing. Groups,
# versions and fields are those of MetalLB 0.13 to 0.16, so that manifests can be applied as they are, and so can what
# kubectl has saved.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: ipaddresspools.metallb.io
  labels: {app.kubernetes.io/managed-by: lbd}
spec:
  group: metallb.io
  scope: Namespaced
  names: {kind: IPAddressPool, listKind: IPAddressPoolList, plural: ipaddresspools, singular: ipaddresspool}
  versions:
    - name: v1beta1
      served: true
      storage: true
      subresources: {status: {}}
      additionalPrinterColumns:
        - {name: Auto Assign, type: boolean, jsonPath: .spec.autoAssign}
        - {name: Avoid Buggy IPs, type: boolean, jsonPath: .spec.avoidBuggyIPs}
        - {name: Addresses, type: string, jsonPath: .spec.addresses}
        - {name: Assigned IPv4, type: integer, jsonPath: .status.assignedIPv4}
        - {name: Available IPv4, type: integer, jsonPath: .status.availableIPv4}
        - {name: Assigned IPv6, type: integer, jsonPath: .status.assignedIPv6, priority: 10}
        - {name: Available IPv6, type: integer, jsonPath: .status.availableIPv6, priority: 10}
      schema:
        openAPIV3Schema:
          type: object
          required: [spec]
          properties:
            spec:
              description: Addresses for Services of type LoadBalancer.
              type: object
              required: [addresses]
              properties:
                addresses:
                  description: Blocks such as 192.168.2.128/25, and ranges such as 192.168.2.128-192.168.2.254.
                  type: array
                  items: {type: string}
                  minItems: 1
                autoAssign:
                  description: Whether Services get an address of the pool without asking for it.
                  type: boolean
                  default: true
                avoidBuggyIPs:
                  description: Whether to leave out IPv4 addresses that end in .0 or .255.
                  type: boolean
                  default: false
                serviceAllocation:
                  description: The Services that the pool is for. Such pools are tried first.
                  type: object
                  properties:
                    priority:
                      description: The pool with the smallest number is tried first; 0 comes last.
                      type: integer
                    namespaces:
                      description: Names of Namespaces whose Services may have addresses.
                      type: array
                      items: {type: string}
                    namespaceSelectors:
                      description: The same by the labels of the Namespaces.
                      type: array
                      items: &selector
                        type: object
                        properties:
                          matchLabels: {type: object, additionalProperties: {type: string}}
                          matchExpressions:
                            type: array
                            items:
                              type: object
                              required: [key, operator]
                              properties:
                                key: {type: string}
                                operator: {type: string, enum: [In, NotIn, Exists, DoesNotExist]}
                                values: {type: array, items: {type: string}}
                    serviceSelectors:
                      description: Of these, the Services that may have addresses.
                      type: array
                      items: *selector
            status:
              description: How many addresses Services have, and how many are left.
              type: object
              properties:
                assignedIPv4: {type: integer, format: int64}
                assignedIPv6: {type: integer, format: int64}
                availableIPv4: {type: integer, format: int64}
                availableIPv6: {type: integer, format: int64}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: l2advertisements.metallb.io
  labels: {app.kubernetes.io/managed-by: lbd}
spec:
  group: metallb.io
  scope: Namespaced
  names: {kind: L2Advertisement, listKind: L2AdvertisementList, plural: l2advertisements, singular: l2advertisement}
  versions:
    - name: v1beta1
      served: true
      storage: true
      subresources: {status: {}}
      additionalPrinterColumns:
        - {name: IPAddressPools, type: string, jsonPath: .spec.ipAddressPools}
        - {name: IPAddressPool Selectors, type: string, jsonPath: .spec.ipAddressPoolSelectors}
        - {name: Interfaces, type: string, jsonPath: .spec.interfaces}
        - {name: Node Selectors, type: string, jsonPath: .spec.nodeSelectors, priority: 10}
      schema:
        openAPIV3Schema:
          type: object
          properties:
            spec:
              description: How nodes answer for addresses by ARP and neighbour discovery.
              type: object
              properties:
                ipAddressPools:
                  description: Names of the pools that it is for.
                  type: array
                  items: {type: string}
                ipAddressPoolSelectors:
                  description: The same by the labels of the pools. With neither, it is for all pools.
                  type: array
                  items: &selector
                    type: object
                    properties:
                      matchLabels: {type: object, additionalProperties: {type: string}}
                      matchExpressions:
                        type: array
                        items:
                          type: object
                          required: [key, operator]
                          properties:
                            key: {type: string}
                            operator: {type: string, enum: [In, NotIn, Exists, DoesNotExist]}
                            values: {type: array, items: {type: string}}
                nodeSelectors:
                  description: The nodes that answer; all if there are none.
                  type: array
                  items: *selector
                serviceSelectors:
                  description: The Services that it is for; all if there are none.
                  type: array
                  items: *selector
                interfaces:
                  description: Names of the interfaces on which nodes answer; all if there are none.
                  type: array
                  items: {type: string}
                preferredNodeSelectors:
                  description: The nodes that come first when an address has no node yet.
                  type: array
                  items:
                    type: object
                    required: [weight, preference]
                    properties:
                      weight: {type: integer, minimum: 1, maximum: 100}
                      preference: *selector
            status: {type: object}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: bgpadvertisements.metallb.io
  labels: {app.kubernetes.io/managed-by: lbd}
spec:
  group: metallb.io
  scope: Namespaced
  names: {kind: BGPAdvertisement, listKind: BGPAdvertisementList, plural: bgpadvertisements, singular: bgpadvertisement}
  versions:
    - name: v1beta1
      served: true
      storage: true
      subresources: {status: {}}
      additionalPrinterColumns:
        - {name: IPAddressPools, type: string, jsonPath: .spec.ipAddressPools}
        - {name: IPAddressPool Selectors, type: string, jsonPath: .spec.ipAddressPoolSelectors}
        - {name: Peers, type: string, jsonPath: .spec.peers}
        - {name: Node Selectors, type: string, jsonPath: .spec.nodeSelectors, priority: 10}
      schema:
        openAPIV3Schema:
          type: object
          properties:
            spec:
              description: How nodes announce addresses to routers by BGP.
              type: object
              properties:
                ipAddressPools:
                  description: Names of the pools that it is for.
                  type: array
                  items: {type: string}
                ipAddressPoolSelectors:
                  description: The same by the labels of the pools. With neither, it is for all pools.
                  type: array
                  items: &selector
                    type: object
                    properties:
                      matchLabels: {type: object, additionalProperties: {type: string}}
                      matchExpressions:
                        type: array
                        items:
                          type: object
                          required: [key, operator]
                          properties:
                            key: {type: string}
                            operator: {type: string, enum: [In, NotIn, Exists, DoesNotExist]}
                            values: {type: array, items: {type: string}}
                nodeSelectors:
                  description: The nodes that announce; all if there are none.
                  type: array
                  items: *selector
                serviceSelectors:
                  description: The Services that it is for; all if there are none.
                  type: array
                  items: *selector
                aggregationLength:
                  description: The prefix length with which IPv4 addresses are announced.
                  type: integer
                  minimum: 1
                  maximum: 32
                  default: 32
                aggregationLengthV6:
                  description: The prefix length with which IPv6 addresses are announced.
                  type: integer
                  minimum: 0
                  maximum: 128
                  default: 128
                localPref:
                  description: The LOCAL_PREF for routers of the same AS.
                  type: integer
                  minimum: 0
                communities:
                  description: BGP communities, or names that Communities give them.
                  type: array
                  items: {type: string}
                peers:
                  description: Names of the BGPPeers to announce to; all if there are none.
                  type: array
                  items: {type: string}
            status: {type: object}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: bgppeers.metallb.io
  labels: {app.kubernetes.io/managed-by: lbd}
spec:
  group: metallb.io
  scope: Namespaced
  names: {kind: BGPPeer, listKind: BGPPeerList, plural: bgppeers, singular: bgppeer}
  # No field means anything else in the older version.
  conversion: {strategy: None}
  versions:
    - name: v1beta2
      served: true
      storage: true
      subresources: {status: {}}
      additionalPrinterColumns: &columns
        - {name: Address, type: string, jsonPath: .spec.peerAddress}
        - {name: ASN, type: string, jsonPath: .spec.peerASN}
        - {name: BFD Profile, type: string, jsonPath: .spec.bfdProfile}
        - {name: Multi Hops, type: string, jsonPath: .spec.ebgpMultiHop}
      schema: &schema
        openAPIV3Schema:
          type: object
          required: [spec]
          properties:
            spec:
              description: A router to which nodes announce addresses.
              type: object
              required: [myASN]
              # `lbd enroll` leaves these out for a server that refuses them.
              x-kubernetes-validations:
                - rule: (has(self.peerASN) && self.peerASN != 0) != has(self.dynamicASN)
                  message: give either peerASN or dynamicASN
                - rule: >-
                    (has(self.peerAddress) && self.peerAddress != '') !=
                    (has(self.interface) && self.interface != '')
                  message: give either peerAddress or interface
                # MetalLB stores an empty passwordSecret beside a password.
                - rule: >-
                    !has(self.password) || self.password == '' || !has(self.passwordSecret) ||
                    !has(self.passwordSecret.name) || self.passwordSecret.name == ''
                  message: give either password or passwordSecret
              properties:
                myASN:
                  description: The AS number of the nodes.
                  type: integer
                  minimum: 1
                  maximum: 4294967295
                peerASN:
                  description: The AS number of the router.
                  type: integer
                  minimum: 0
                  maximum: 4294967295
                dynamicASN:
                  description: Instead of peerASN, whether the router is in the AS of the nodes or in any other.
                  type: string
                  enum: [internal, external]
                localASN:
                  description: The AS number in which the router sees the nodes, if that is not myASN.
                  type: integer
                  minimum: 1
                  maximum: 4294967295
                peerAddress:
                  description: The IP address of the router.
                  type: string
                interface:
                  description: Instead of peerAddress, the interface to the router. lbd leaves such a BGPPeer out.
                  type: string
                vrf:
                  description: The VRF in which the router is. lbd leaves such a BGPPeer out.
                  type: string
                peerPort:
                  description: Its TCP port.
                  type: integer
                  minimum: 0
                  maximum: 65535
                  default: 179
                holdTime:
                  description: How long the router may be silent, such as 90s.
                  type: string
                keepaliveTime:
                  description: How often to send the router a keepalive, such as 30s.
                  type: string
                connectTime:
                  description: The longest time between two attempts to connect, such as 10s.
                  type: string
                routerID:
                  description: The BGP identifier of the nodes, an IPv4 address.
                  type: string
                sourceAddress:
                  description: The address of the node to connect from.
                  type: string
                password:
                  description: The key of TCP MD5 signatures.
                  type: string
                passwordSecret:
                  description: The Secret in this namespace that has the same under the key password.
                  type: object
                  properties:
                    name: {type: string}
                    namespace: {type: string}
                bfdProfile:
                  description: The name of the BFDProfile with which the path is monitored.
                  type: string
                ebgpMultiHop:
                  description: Whether the router is several hops away.
                  type: boolean
                enableGracefulRestart:
                  description: Whether the router keeps the routes while lbd is restarted. Default is true.
                  type: boolean
                disableMP:
                  description: Has no effect, since lbd always offers the router both IPv4 and IPv6.
                  type: boolean
                dualStackAddressFamily:
                  description: Has no effect, since lbd always offers the router both IPv4 and IPv6.
                  type: boolean
                nodeSelectors:
                  description: The nodes that connect to the router; all if there are none.
                  type: array
                  items: &selector
                    type: object
                    properties:
                      matchLabels: {type: object, additionalProperties: {type: string}}
                      matchExpressions:
                        type: array
                        items:
                          type: object
                          required: [key, operator]
                          properties:
                            key: {type: string}
                            operator: {type: string, enum: [In, NotIn, Exists, DoesNotExist]}
                            values: {type: array, items: {type: string}}
            status: {type: object}
    - name: v1beta1
      served: true
      storage: false
      subresources: {status: {}}
      additionalPrinterColumns: *columns
      schema: *schema
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: bfdprofiles.metallb.io
  labels: {app.kubernetes.io/managed-by: lbd}
spec:
  group: metallb.io
  scope: Namespaced
  names: {kind: BFDProfile, listKind: BFDProfileList, plural: bfdprofiles, singular: bfdprofile}
  versions:
    - name: v1beta1
      served: true
      storage: true
      subresources: {status: {}}
      additionalPrinterColumns:
        - {name: Passive Mode, type: boolean, jsonPath: .spec.passiveMode}
        - {name: Transmit Interval, type: integer, jsonPath: .spec.transmitInterval}
        - {name: Receive Interval, type: integer, jsonPath: .spec.receiveInterval}
        - {name: Multiplier, type: integer, jsonPath: .spec.detectMultiplier}
      schema:
        openAPIV3Schema:
          type: object
          properties:
            spec:
              description: How the path to a router is monitored.
              type: object
              properties:
                receiveInterval:
                  description: How often the router sends at most, in milliseconds.
                  type: integer
                  minimum: 10
                  maximum: 60000
                transmitInterval:
                  description: How often nodes send at most, in milliseconds.
                  type: integer
                  minimum: 10
                  maximum: 60000
                detectMultiplier:
                  description: How many packets may be missing.
                  type: integer
                  minimum: 2
                  maximum: 255
                passiveMode:
                  description: Whether to wait until the router begins.
                  type: boolean
                minimumTtl:
                  description: The lowest TTL of packets from a router several hops away.
                  type: integer
                  minimum: 1
                  maximum: 254
                echoInterval:
                  description: Has no effect, since lbd sends no echo packets.
                  type: integer
                  minimum: 10
                  maximum: 60000
                echoMode:
                  description: Has no effect, since lbd sends no echo packets.
                  type: boolean
            status: {type: object}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: communities.metallb.io
  labels: {app.kubernetes.io/managed-by: lbd}
spec:
  group: metallb.io
  scope: Namespaced
  names: {kind: Community, listKind: CommunityList, plural: communities, singular: community}
  versions:
    - name: v1beta1
      served: true
      storage: true
      subresources: {status: {}}
      schema:
        openAPIV3Schema:
          type: object
          properties:
            spec:
              description: Names for BGP communities.
              type: object
              properties:
                communities:
                  type: array
                  items:
                    type: object
                    required: [name, value]
                    properties:
                      name: {type: string}
                      value:
                        description: Two numbers such as 64512:100, or a large community such as large:64512:1:2.
                        type: string
            status: {type: object}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: servicel2statuses.metallb.io
  labels: {app.kubernetes.io/managed-by: lbd}
spec:
  group: metallb.io
  scope: Namespaced
  names: {kind: ServiceL2Status, listKind: ServiceL2StatusList, plural: servicel2statuses, singular: servicel2status}
  versions:
    - name: v1beta1
      served: true
      storage: true
      subresources: {status: {}}
      additionalPrinterColumns:
        - {name: Allocated Node, type: string, jsonPath: .status.node}
        - {name: Service Name, type: string, jsonPath: .status.serviceName}
        - {name: Service Namespace, type: string, jsonPath: .status.serviceNamespace}
      schema:
        openAPIV3Schema:
          type: object
          properties:
            spec: {type: object}
            status:
              description: A Service, and the node that answers for its address.
              type: object
              properties:
                node: {type: string}
                serviceName: {type: string}
                serviceNamespace: {type: string}
                interfaces:
                  description: The interfaces on which it answers, if L2Advertisements name any.
                  type: array
                  items: {type: object, properties: {name: {type: string}}}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: servicebgpstatuses.metallb.io
  labels: {app.kubernetes.io/managed-by: lbd}
spec:
  group: metallb.io
  scope: Namespaced
  names: {kind: ServiceBGPStatus, listKind: ServiceBGPStatusList, plural: servicebgpstatuses, singular: servicebgpstatus}
  versions:
    - name: v1beta1
      served: true
      storage: true
      subresources: {status: {}}
      additionalPrinterColumns:
        - {name: Node, type: string, jsonPath: .status.node}
        - {name: Service Name, type: string, jsonPath: .status.serviceName}
        - {name: Service Namespace, type: string, jsonPath: .status.serviceNamespace}
      schema:
        openAPIV3Schema:
          type: object
          properties:
            spec: {type: object}
            status:
              description: A Service, and a node that announces its address to routers.
              type: object
              properties:
                node: {type: string}
                serviceName: {type: string}
                serviceNamespace: {type: string}
                peers:
                  description: The names of the BGPPeers that it is to be announced to.
                  type: array
                  items: {type: string}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: configurationstates.metallb.io
  labels: {app.kubernetes.io/managed-by: lbd}
spec:
  group: metallb.io
  scope: Namespaced
  names:
    kind: ConfigurationState
    listKind: ConfigurationStateList
    plural: configurationstates
    singular: configurationstate
  versions:
    - name: v1beta1
      served: true
      storage: true
      subresources: {status: {}}
      additionalPrinterColumns:
        - {name: Result, type: string, jsonPath: .status.result}
        - {name: Error Summary, type: string, jsonPath: .status.errorSummary}
      schema:
        openAPIV3Schema:
          type: object
          properties:
            status:
              description: Whether a program of MetalLB's can use these resources. lbd writes none.
              type: object
              properties:
                result: {type: string, enum: [Valid, Invalid, Unknown]}
                errorSummary: {type: string}
                conditions:
                  type: array
                  items:
                    type: object
                    required: [type, status, reason, message, lastTransitionTime]
                    properties:
                      type: {type: string}
                      status: {type: string, enum: ["True", "False", Unknown]}
                      reason: {type: string}
                      message: {type: string}
                      lastTransitionTime: {type: string, format: date-time}
                      observedGeneration: {type: integer, format: int64}
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys: [type]
---
# What MetalLB had before 0.14.3 in place of IPAddressPools. Its programs of that time need it.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: addresspools.metallb.io
  labels: {app.kubernetes.io/managed-by: lbd}
spec:
  group: metallb.io
  scope: Namespaced
  names: {kind: AddressPool, listKind: AddressPoolList, plural: addresspools, singular: addresspool}
  conversion: {strategy: None}
  versions:
    - name: v1beta1
      served: true
      storage: true
      deprecated: true
      deprecationWarning: &warning lbd does not read AddressPools; write an IPAddressPool and an L2Advertisement
      subresources: {status: {}}
      schema: &schema
        openAPIV3Schema:
          type: object
          required: [spec]
          properties:
            spec:
              description: Has no effect, since lbd reads IPAddressPools.
              type: object
              required: [addresses, protocol]
              properties:
                addresses: {type: array, items: {type: string}}
                protocol: {type: string, enum: [layer2, bgp]}
                autoAssign: {type: boolean, default: true}
                bgpAdvertisements:
                  type: array
                  items:
                    type: object
                    properties:
                      aggregationLength: {type: integer, minimum: 1, default: 32}
                      aggregationLengthV6: {type: integer, default: 128}
                      communities: {type: array, items: {type: string}}
                      localPref: {type: integer}
            status: {type: object}
    - name: v1alpha1
      served: true
      storage: false
      deprecated: true
      deprecationWarning: *warning
      subresources: {status: {}}
      schema: *schema
