# promtool test rules alerts-test.yaml: each alert fires when it should, and not before.
rule_files: [alerts.yaml]
evaluation_interval: 30s
tests:
- name: all is well
  interval: 30s
  input_series:
  - {series: 'up{instance="pi1"}', values: "1x20"}
  - {series: 'lbd_nodes_alive{instance="pi1"}', values: "3x20"}
  - {series: 'lbd_problems{instance="pi1"}', values: "0x20"}
  - {series: 'lbd_unanswered_addresses{instance="pi1"}', values: "0x20"}
  - {series: 'lbd_contested_addresses{instance="pi1"}', values: "0x20"}
  - {series: 'lbd_takeovers_total{instance="pi1",reason="silent"}', values: "3x20"}
  - {series: 'metallb_k8s_client_config_stale_bool{instance="pi1"}', values: "0x20"}
  - {series: 'metallb_k8s_client_config_loaded_bool{instance="pi1"}', values: "1x20"}
  - {series: 'metallb_allocator_addresses_total{instance="pi1",pool="home"}', values: "100x20"}
  - {series: 'metallb_allocator_addresses_in_use_total{instance="pi1",pool="home"}', values: "75x20"}
  - {series: 'metallb_bgp_session_up{instance="pi1",peer="192.168.1.1:179"}', values: "1x20"}
  promql_expr_test:
  - {expr: 'count(ALERTS) or vector(0)', eval_time: 9m, exp_samples: [{labels: '{}', value: 0}]}

- name: the pools
  interval: 30s
  input_series:
  - {series: 'metallb_k8s_client_config_stale_bool{instance="pi1"}', values: "1x20"}
  - {series: 'metallb_k8s_client_config_loaded_bool{instance="pi1"}', values: "0x20"}
  - {series: 'metallb_allocator_addresses_total{instance="pi1",pool="home"}', values: "100x20"}
  # A Service more each half minute: 76 after half a minute, 86 after 5.5, 96 after 10.5, 100 after 12.5.
  - {series: 'metallb_allocator_addresses_in_use_total{instance="pi1",pool="home"}', values: "75+1x25 100x10"}
  alert_rule_test:
  - alertname: MetalLBStaleConfig
    eval_time: 2m
    exp_alerts:
    - exp_labels: {severity: warning, instance: pi1}
      exp_annotations: {summary: pi1 rejected the new pools and keeps the previous ones. Run lbd status for the cause.}
  - alertname: MetalLBConfigNotLoaded
    eval_time: 2m
    exp_alerts:
    - exp_labels: {severity: warning, instance: pi1}
      exp_annotations: {summary: pi1 has no pools. Run lbd status to see where it looks for them.}
  - {alertname: MetalLBAddressPoolUsage75Percent, eval_time: 0m, exp_alerts: []}
  - alertname: MetalLBAddressPoolUsage75Percent
    eval_time: 30s
    exp_alerts:
    - exp_labels: {severity: warning, instance: pi1, pool: home}
      exp_annotations: {summary: The pool home is 76% full.}
  - {alertname: MetalLBAddressPoolUsage85Percent, eval_time: 5m, exp_alerts: []}
  - alertname: MetalLBAddressPoolUsage85Percent
    eval_time: 5m30s
    exp_alerts:
    - exp_labels: {severity: warning, instance: pi1, pool: home}
      exp_annotations: {summary: The pool home is 86% full.}
  - {alertname: MetalLBAddressPoolUsage95Percent, eval_time: 10m, exp_alerts: []}
  - alertname: MetalLBAddressPoolUsage95Percent
    eval_time: 10m30s
    exp_alerts:
    - exp_labels: {severity: warning, instance: pi1, pool: home}
      exp_annotations: {summary: The pool home is 96% full.}
  - {alertname: MetalLBAddressPoolExhausted, eval_time: 13m, exp_alerts: []}
  - alertname: MetalLBAddressPoolExhausted
    eval_time: 14m
    exp_alerts:
    - exp_labels: {severity: alert, instance: pi1, pool: home}
      exp_annotations: {summary: "The pool home is full: it has no address for the next Service."}

- name: routers, nodes and other hosts
  interval: 30s
  input_series:
  - {series: 'metallb_bgp_session_up{instance="pi1",peer="192.168.1.1:179"}', values: "1x4 0x30"}
  - {series: 'up{instance="pi2"}', values: "1x4 0x30"}
  - {series: 'lbd_nodes_alive{instance="pi2"}', values: "3x4 stale"}
  # Prometheus knows other hosts too.
  - {series: 'up{instance="printer"}', values: "0x34"}
  - {series: 'lbd_unanswered_addresses{instance="pi1"}', values: "2x34"}
  - {series: 'lbd_services_without_address{instance="pi1"}', values: "1x34"}
  - {series: 'lbd_contested_addresses{instance="pi1"}', values: "1x34"}
  - {series: 'lbd_takeovers_total{instance="pi1",reason="silent"}', values: "0+1x34"}
  - {series: 'lbd_problems{instance="pi1"}', values: "1x34"}
  alert_rule_test:
  - {alertname: MetalLBBGPSessionDown, eval_time: 2m, exp_alerts: []}
  - alertname: MetalLBBGPSessionDown
    eval_time: 4m
    exp_alerts:
    - exp_labels: {severity: alert, instance: pi1, peer: "192.168.1.1:179"}
      exp_annotations: {summary: "pi1 has no BGP session with 192.168.1.1:179."}
  - {alertname: LbdNodeDown, eval_time: 4m, exp_alerts: []}
  - alertname: LbdNodeDown
    eval_time: 5m
    exp_alerts:
    - exp_labels: {severity: warning, instance: pi2}
      exp_annotations:
        summary: "pi2 is unreachable: the node is down, or its lbd has stopped. Its addresses fail over to other nodes."
  - alertname: LbdAddressUnanswered
    eval_time: 1m
    exp_alerts:
    - exp_labels: {severity: critical, instance: pi1}
      exp_annotations: {summary: "No node announces 2 of the Services' addresses. Run lbd status for the cause."}
  - {alertname: LbdServiceWithoutAddress, eval_time: 4m, exp_alerts: []}
  - alertname: LbdServiceWithoutAddress
    eval_time: 5m
    exp_alerts:
    - exp_labels: {severity: warning, instance: pi1}
      exp_annotations: {summary: "Services without an address: 1. Run lbd status for the cause."}
  - alertname: LbdAddressContested
    eval_time: 1m
    exp_alerts:
    - exp_labels: {severity: warning, instance: pi1}
      exp_annotations: {summary: Another host uses an address from a pool. Run lbd doctor to find it.}
  - {alertname: LbdAddressesMoveOften, eval_time: 4m, exp_alerts: []}
  - alertname: LbdAddressesMoveOften
    eval_time: 10m
    exp_alerts:
    - exp_labels: {severity: warning, instance: pi1}
      exp_annotations:
        summary: "pi1 took over 20 addresses in an hour: check for a failing node or cable."
  - {alertname: LbdProblem, eval_time: 9m, exp_alerts: []}
  - alertname: LbdProblem
    eval_time: 10m
    exp_alerts:
    - exp_labels: {severity: warning, instance: pi1}
      exp_annotations: {summary: "lbd status on pi1 lists a problem, and what to do about it."}
