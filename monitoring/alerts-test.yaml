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

- name: one alert for each app that is down unexpectedly
  interval: 30s
  input_series:
  - {series: 'lbd_app_up{job="lbd",instance="pi1",app="Photos"}', values: "1 0x30"}
  - {series: 'lbd_app_up{job="lbd",instance="pi2",app="Photos"}', values: "1 0x30"}
  - {series: 'lbd_app_up{job="lbd",instance="pi3",app="Photos"}', values: "1x31"}
  # A node that has just booted does not silence the others.
  - {series: 'lbd_app_up{job="lbd",instance="pi4",app="Photos"}', values: "0x31"}
  - {series: 'lbd_app_suppressed{job="lbd",instance="pi4",app="Photos",reason="starting"}', values: "1x31"}
  - {series: 'lbd_app_up{job="lbd",instance="pi1",app="Wiki"}', values: "1x31"}
  - {series: 'lbd_app_up{job="lbd",instance="pi1",app="Game"}', values: "0x31"}
  - {series: 'lbd_app_suppressed{job="lbd",instance="pi1",app="Game",reason="unmonitored"}', values: "1x31"}
  - {series: 'lbd_app_up{job="lbd",instance="pi1",app="New"}', values: "0x31"}
  - {series: 'lbd_app_suppressed{job="lbd",instance="pi1",app="New",reason="starting"}', values: "1x19 stale"}
  alert_rule_test:
  - {alertname: LbdAppDown, eval_time: 1m, exp_alerts: []}
  - alertname: LbdAppDown
    eval_time: 9m
    exp_alerts:
    - &photos
      exp_labels: {severity: critical, job: lbd, app: Photos}
      exp_annotations: {summary: Photos is down. Run lbd status for the cause.}
  - alertname: LbdAppDown
    eval_time: 11m
    exp_alerts:
    - *photos
    - exp_labels: {severity: critical, job: lbd, app: New}
      exp_annotations: {summary: New is down. Run lbd status for the cause.}

- name: an unmonitored app is scaled to zero, and back
  interval: 30s
  input_series:
  - {series: 'lbd_unanswered_addresses{instance="pi1"}', values: "1x20"}
  - {series: 'lbd_app_up{instance="pi1",app="Game"}', values: "0x9 1x10"}
  - {series: 'lbd_app_suppressed{instance="pi1",app="Game",reason="unmonitored"}', values: "1x20"}
  alert_rule_test:
  - {alertname: LbdAddressUnanswered, eval_time: 4m, exp_alerts: []}
  - alertname: LbdAddressUnanswered
    eval_time: 7m
    exp_alerts:
    - exp_labels: {severity: critical, instance: pi1}
      exp_annotations: {summary: "No node announces 1 of the Services' addresses. Run lbd status for the cause."}

- name: a node does not return from its maintenance
  interval: 30s
  input_series:
  - {series: 'up{job="lbd",instance="10.0.0.2:7472"}', values: "1 0x30"}
  - {series: 'lbd_nodes_alive{job="lbd",instance="10.0.0.2:7472"}', values: "3 stale"}
  - {series: 'lbd_node_info{job="lbd",instance="10.0.0.2:7472",node="pi2"}', values: "1 stale"}
  - series: 'lbd_node_suppressed{job="lbd",instance="10.0.0.1:7472",node="pi2",reason="maintenance"}'
    values: "1x19 stale"
  - series: 'lbd_node_suppressed{job="lbd",instance="10.0.0.1:7472",node="pi3",reason="maintenance"}'
    values: "1x31"
  alert_rule_test:
  - {alertname: LbdNodeDown, eval_time: 9m, exp_alerts: []}
  - alertname: LbdNodeDown
    eval_time: 12m
    exp_alerts:
    - exp_labels: {severity: warning, job: lbd, instance: "10.0.0.2:7472"}
      exp_annotations:
        summary: >-
          10.0.0.2:7472 is unreachable: the node is down, or its lbd has stopped. Its addresses fail over to other
          nodes.
