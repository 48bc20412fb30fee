# Everything that lbd needs in the cluster: a namespace for its Leases, and a service account with minimal RBAC rules.
# The daemon itself runs on the nodes, from a Debian package. Apply with: kubectl apply -f lbd.yaml
apiVersion: v1
kind: Namespace
metadata:
  name: lbd-system
---
# Where lbd looks for the ConfigMap `config`, as MetalLB does.
apiVersion: v1
kind: Namespace
metadata:
  name: metallb-system
---
apiVersion: v1
kind: ServiceAccount
metadata:
  namespace: lbd-system
  name: lbd
automountServiceAccountToken: false
---
# The service account's token, for the kubeconfig on the nodes; the cluster fills it in.
apiVersion: v1
kind: Secret
metadata:
  namespace: lbd-system
  name: lbd-token
  annotations:
    kubernetes.io/service-account.name: lbd
type: kubernetes.io/service-account-token
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: lbd
rules:
  - apiGroups: [""]
    resources: [services, nodes, namespaces]
    verbs: [list, watch]
  - apiGroups: [discovery.k8s.io]
    resources: [endpointslices]
    verbs: [list, watch]
  # For the tiles, .local names and bypass of apps behind a route.
  - apiGroups: [networking.k8s.io]
    resources: [ingresses]
    verbs: [list, watch]
  - apiGroups: [gateway.networking.k8s.io]
    resources: [gateways, httproutes]
    verbs: [list, watch]
  - apiGroups: [traefik.io]
    resources: [ingressroutes]
    verbs: [list, watch]
  - apiGroups: [""]
    resources: [services/status]
    verbs: [patch]
  - apiGroups: [""]
    resources: [events]
    verbs: [create]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: lbd
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: lbd
subjects:
  - kind: ServiceAccount
    namespace: lbd-system
    name: lbd
---
# The leader's Lease, one for each node, and those for former addresses, names, port forwards and rescheduling.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  namespace: lbd-system
  name: lbd
rules:
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    verbs: [list, watch, create, patch, delete]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  namespace: lbd-system
  name: lbd
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: lbd
subjects:
  - kind: ServiceAccount
    namespace: lbd-system
    name: lbd
---
# To read the pools in this ConfigMap or in MetalLB's custom resources, the gossip key in this Secret, and whether
# MetalLB's controller runs.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  namespace: metallb-system
  name: lbd
rules:
  - apiGroups: [""]
    resources: [configmaps]
    resourceNames: [config]
    verbs: [list, watch]
  - apiGroups: [""]
    resources: [secrets]
    resourceNames: [memberlist]
    verbs: [list, watch]
  # Kubernetes cannot restrict create to one name.
  - apiGroups: [""]
    resources: [secrets]
    verbs: [create]
  - apiGroups: [""]
    resources: [pods]
    verbs: [list, watch]
  - apiGroups: [metallb.io]
    resources: [ipaddresspools, l2advertisements, bgpadvertisements, bgppeers, bfdprofiles, communities]
    verbs: [list, watch]
  # To show with these resources how full the pools are, and which nodes announce a Service.
  - apiGroups: [metallb.io]
    resources: [servicel2statuses, servicebgpstatuses]
    verbs: [list, watch, create, delete]
  - apiGroups: [metallb.io]
    resources: [ipaddresspools/status, servicel2statuses/status, servicebgpstatuses/status]
    verbs: [patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  namespace: metallb-system
  name: lbd
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: lbd
subjects:
  - kind: ServiceAccount
    namespace: lbd-system
    name: lbd
