---
_lbd_settings_file: /etc/lbd/lbd.yaml
_lbd_url_file: /etc/lbd/notification-url
_lbd_sources_file: /etc/apt/sources.list.d/lbd.sources
_lbd_admin_kubeconfigs: [/etc/rancher/k3s/k3s.yaml, /etc/kubernetes/admin.conf]
_lbd_header: "# Written by the Ansible role lbd.cluster.lbd, which reverts any edits."
_lbd_join_seconds: 120

# By way of JSON, because to_nice_yaml would leave a value from a vault encrypted.
_lbd_settings: >-
  {{ lbd_settings | to_json | from_json
     | combine({'notifications': {'urlFile': _lbd_url_file}} if lbd_notification_url else {}, recursive=true) }}
_lbd_settings_text: |
  {{ _lbd_header }}
  {{ _lbd_settings | to_nice_yaml(indent=2) | trim }}
_lbd_in_cluster: "{{ _lbd_settings.kubernetes.enabled | default(true) is not false }}"
_lbd_has_pools: "{{ lbd_pools not in ['', 'dhcp'] }}"
_lbd_pools_text: >-
  {{ lbd_pools | to_json | from_json | to_nice_yaml(indent=2) if lbd_pools is mapping else lbd_pools }}

_lbd_repository: "{{ lbd_repository.rstrip('/') }}/"
_lbd_target: "{{ _lbd_temp.path ~ '/lbd.deb' if lbd_package else 'lbd' }}"
# Not the apt module: it needs python3-apt, and gives up on a .deb while unattended-upgrades holds dpkg's lock.
_lbd_apt: apt-get --yes -o DPkg::Lock::Timeout=300 -o Dpkg::Options::=--force-confold
_lbd_apt_install: "{{ _lbd_apt }} install --no-remove {{ _lbd_target | quote }}"
_lbd_apt_update_one: apt-get update --error-on=any -o APT::Get::List-Cleanup=0 -o Dir::Etc::sourceparts=-
_lbd_environment:
  LC_ALL: C
  DEBIAN_FRONTEND: noninteractive
  # Otherwise Ubuntu restarts other services after apt has run.
  NEEDRESTART_SUSPEND: "1"

_lbd_was_installed: "{{ _lbd_dpkg.stdout is search('(?m)^Status: .* installed$') }}"
_lbd_needs_package: "{{ not _lbd_was_installed or _lbd_simulation.stdout | default('') is search('(?m)^Inst lbd ') }}"
_lbd_current_pattern: '"servicesCurrent" *: *true'
