# Alert rules for Prometheus: rule_files in prometheus.yml names this file. The first group has the names and conditions that
# users of MetalLB know, the second what only lbd tells.
groups:
- name: metallb
  rules:
  - alert: MetalLBStaleConfig
    expr: metallb_k8s_client_config_stale_bool == 1
    for: 1m
    labels: {severity: warning}
    annotations:
      summary: "{{ $labels.instance }} rejected the new pools and keeps the previous ones. Run lbd status for the cause."
  - alert: MetalLBConfigNotLoaded
    expr: metallb_k8s_client_config_loaded_bool == 0
    for: 1m
    labels: {severity: warning}
    annotations:
      summary: "{{ $labels.instance }} has no pools. Run lbd status to see where it looks for them."
  - alert: MetalLBAddressPoolExhausted
    expr: metallb_allocator_addresses_in_use_total >= on (pool, instance) metallb_allocator_addresses_total
    for: 1m
    labels: {severity: alert}
    annotations:
      summary: "The pool {{ $labels.pool }} is full: it has no address for the next Service."
  - alert: MetalLBAddressPoolUsage75Percent
    expr: 100 * metallb_allocator_addresses_in_use_total / on (pool, instance) metallb_allocator_addresses_total > 75
    labels: {severity: warning}
    annotations:
      summary: "The pool {{ $labels.pool }} is {{ $value | printf `%.0f` }}% full."
  - alert: MetalLBAddressPoolUsage85Percent
    expr: 100 * metallb_allocator_addresses_in_use_total / on (pool, instance) metallb_allocator_addresses_total > 85
    labels: {severity: warning}
    annotations:
      summary: "The pool {{ $labels.pool }} is {{ $value | printf `%.0f` }}% full."
  - alert: MetalLBAddressPoolUsage95Percent
    expr: 100 * metallb_allocator_addresses_in_use_total / on (pool, instance) metallb_allocator_addresses_total > 95
    labels: {severity: warning}
    annotations:
      summary: "The pool {{ $labels.pool }} is {{ $value | printf `%.0f` }}% full."
  - alert: MetalLBBGPSessionDown
    expr: metallb_bgp_session_up == 0
    for: 1m
    labels: {severity: alert}
    annotations:
      summary: "{{ $labels.instance }} has no BGP session with {{ $labels.peer }}."

- name: lbd
  rules:
  # One alert for the cluster, if any node knows that the app is down and does not expect that.
  - alert: LbdAppDown
    expr: min by (job, app) (lbd_app_up unless on (instance, app) lbd_app_suppressed) == 0
    for: 1m
    labels: {severity: critical}
    annotations:
      summary: "{{ $labels.app }} is down. Run lbd status for the cause."
  # No node announces an app without pods. While that is expected of some app, LbdAppDown covers the others.
  - alert: LbdAddressUnanswered
    expr: >-
      lbd_unanswered_addresses > 0
      unless on (instance) (lbd_app_suppressed unless on (instance, app) lbd_app_up == 1)
    for: 1m
    labels: {severity: critical}
    annotations:
      summary: "No node announces {{ $value }} of the Services' addresses. Run lbd status for the cause."
  - alert: LbdServiceWithoutAddress
    expr: lbd_services_without_address > 0
    for: 5m
    labels: {severity: warning}
    annotations:
      summary: "Services without an address: {{ $value }}. Run lbd status for the cause."
  # The other nodes report that this one is in maintenance.
  - alert: LbdNodeDown
    expr: >-
      up == 0 and on (instance) max_over_time(lbd_nodes_alive[1d])
      unless on (instance)
      (max_over_time(lbd_node_info[1d]) and on (job, node) lbd_node_suppressed{reason="maintenance"})
    for: 2m
    labels: {severity: warning}
    annotations:
      summary: "{{ $labels.instance }} is unreachable: the node is down, or its lbd has stopped. Its addresses fail over to other nodes."
  - alert: LbdAddressContested
    expr: lbd_contested_addresses > 0 or increase(lbd_address_conflicts_total[10m]) > 0
    for: 1m
    labels: {severity: warning}
    annotations:
      summary: "Another host uses an address from a pool. Run lbd doctor to find it."
  - alert: LbdAddressesMoveOften
    expr: sum without (reason) (increase(lbd_takeovers_total{reason=~"silent|network"}[1h])) > 10
    labels: {severity: warning}
    annotations:
      summary: "{{ $labels.instance }} took over {{ $value | printf `%.0f` }} addresses in an hour: check for a failing node or cable."
  - alert: LbdProblem
    expr: lbd_problems > 0
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: "lbd status on {{ $labels.instance }} lists a problem, and what to do about it."
