---
- name: Look for an administrator's kubeconfig
  ansible.builtin.stat:
    path: "{{ _lbd_path }}"
    get_checksum: false
  loop: "{{ [lbd_kubeconfig] if lbd_kubeconfig else _lbd_admin_kubeconfigs }}"
  loop_control:
    loop_var: _lbd_path
  register: _lbd_kubeconfigs

# With `serial`, the enrollment runs in another batch, which sees only this node's facts.
- name: Note how this node would enroll the cluster
  ansible.builtin.set_fact:
    _lbd_node:
      host: "{{ inventory_hostname }}"
      name: "{{ _lbd_settings_check.stdout | default('') | regex_search('(?<=: ok: node )[a-z0-9.-]+') }}"
      kubeconfig: "{{ _lbd_kubeconfigs.results | selectattr('stat.exists') | map(attribute='_lbd_path') | list }}"
      options: >-
        {{ (['--pools', '-'] if _lbd_has_pools else ['--dhcp'] if lbd_pools == 'dhcp' else []) + lbd_enroll_options }}
      pools: "{{ _lbd_pools_text }}"
      needed_package: "{{ _lbd_needs_package }}"
  no_log: true

- name: Enroll once, after the last node
  ansible.builtin.include_tasks: enroll.yml
  vars:
    _lbd_nodes: "{{ ansible_play_hosts | map('extract', hostvars, '_lbd_node') | select('defined') | list }}"
    _lbd_admin: "{{ _lbd_nodes | selectattr('kubeconfig') | first | default({}) }}"
  when: ansible_play_hosts[-1] in ansible_play_batch and inventory_hostname == _lbd_nodes[-1].host
