---
- name: Require a node that can enroll the cluster, unless the play is limited
  ansible.builtin.assert:
    that: _lbd_admin | length > 0
    fail_msg: >-
      No node of this play has {{ lbd_kubeconfig or _lbd_admin_kubeconfigs | join(' or ') }}.
      Add a control plane node to the play, or set lbd_kubeconfig.
    quiet: true
  when: ansible_limit is undefined and (lbd_kubeconfig != '' or _lbd_node.options | length > 0)

- name: Report that the cluster stays as it is
  ansible.builtin.debug:
    msg: No node of this play has an administrator's kubeconfig, so lbd enroll does not run.
  when: _lbd_admin | length == 0

# In check mode, the installed lbd may be missing or too old.
- name: Enroll
  when: _lbd_admin | length > 0 and not (ansible_check_mode and _lbd_admin.needed_package)
  vars:
    _lbd_result: "{{ _lbd_enrollment.stdout | from_json }}"
  block:
    - name: Run lbd enroll
      ansible.builtin.command:
        argv: >-
          {{ ['lbd', 'enroll', '--json', '--kubeconfig', _lbd_admin.kubeconfig[0]] + _lbd_admin.options
             + (['--dry-run'] if ansible_check_mode else []) }}
        stdin: "{{ _lbd_admin.pools }}"
      # Ansible evaluates this also for a task that it skips.
      delegate_to: "{{ _lbd_admin.host | default(inventory_hostname) }}"
      register: _lbd_enrollment
      check_mode: false
      changed_when: _lbd_enrollment.rc == 0 and _lbd_result.changed
      failed_when: false
      # Pools may contain BGP passwords.
      no_log: true

    - name: Require that it has succeeded
      ansible.builtin.assert:
        that: _lbd_enrollment.rc == 0
        fail_msg: "lbd enroll failed on {{ _lbd_admin.host }}: {{ _lbd_enrollment.stderr }}"
        quiet: true

    - name: Show its changes and warnings
      ansible.builtin.debug:
        msg: "{{ _lbd_lines }}"
      when: _lbd_lines | length > 0
      vars:
        _lbd_others: "{{ _lbd_result.missingNodes | difference(_lbd_nodes | map(attribute='name') | list) }}"
        _lbd_lines: >-
          {{ _lbd_result.changes | map(attribute='object') | zip(_lbd_result.changes | map(attribute='action'))
             | map('join', ': ') | list
             + _lbd_result.warnings
             + _lbd_others | map('regex_replace', '$', ' is not in this play, and has not joined') | list }}

    - name: Require that Kubernetes knows each node by its name
      ansible.builtin.assert:
        that: _lbd_unknown | length == 0
        fail_msg: >-
          The cluster has no Node named {{ _lbd_unknown | join(', ') }}.
          If a Node's name is not its host name, set `node` in that host's lbd_settings.
        quiet: true
      vars:
        _lbd_unknown: >-
          {{ _lbd_nodes | map(attribute='name') | select
             | reject('in', _lbd_result.joinedNodes + _lbd_result.missingNodes) | list }}

- name: Wait until each node has joined
  ansible.builtin.include_tasks: joined.yml
  vars:
    _lbd_awaited: "{{ _lbd_nodes | map(attribute='host') | list }}"
  when: not ansible_check_mode
