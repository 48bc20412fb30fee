---
- name: Wait until lbd has a current view of the cluster
  ansible.builtin.shell:
    cmd: |
      set -o pipefail
      until lbd status --json 2>/dev/null | grep {{ _lbd_current_pattern | quote }} >/dev/null; do
        ((SECONDS < {{ _lbd_join_seconds }})) || { lbd status >&2; exit 1; }
        sleep 1
      done
    executable: /bin/bash
  delegate_to: "{{ _lbd_host }}"
  loop: "{{ _lbd_awaited }}"
  loop_control:
    loop_var: _lbd_host
  changed_when: false
