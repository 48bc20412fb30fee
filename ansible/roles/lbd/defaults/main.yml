---
# meta/argument_specs.yml describes them.
lbd_state: present
lbd_package: ""
lbd_repository: ""
lbd_settings: {}
lbd_pools: ""
lbd_notification_url: ""
lbd_kubeconfig: ""
lbd_enroll_options: []
