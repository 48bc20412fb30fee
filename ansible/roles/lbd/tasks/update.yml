---
- name: Read the daemon's status
  ansible.builtin.command: lbd status --json
  register: _lbd_before
  when: not ansible_check_mode
  changed_when: false
  failed_when: false

- name: Read the firewall
  ansible.builtin.import_tasks: ufw.yml

- name: Open lbd's ports in ufw
  ansible.builtin.include_tasks: run.yml
  vars:
    _lbd_command: ufw allow lbd
  when:
    - "'Status: active' in _lbd_ufw.stdout_lines"
    # A rule for one network counts too.
    - _lbd_ufw.stdout is not search('(?m)^ufw allow (.* app )?lbd( |$)')

# The package restarts the daemon without moving an address.
- name: Upgrade lbd
  ansible.builtin.include_tasks: run.yml
  vars:
    _lbd_command: "{{ _lbd_apt_install }}"
  when: _lbd_was_installed and _lbd_needs_package

- name: Write the notification URL
  ansible.builtin.copy:
    content: "{{ lbd_notification_url | trim }}\n"
    dest: "{{ _lbd_url_file }}"
    owner: root
    group: lbd
    mode: "0640"
  when: lbd_notification_url != ''
  no_log: true
  diff: false

- name: Write the settings
  ansible.builtin.copy:
    content: "{{ _lbd_settings_text }}"
    dest: "{{ _lbd_settings_file }}"
    owner: root
    group: root
    mode: "0644"
    validate: lbd check --config %s
  register: _lbd_written

# Not a handler, which would run on all nodes at once.
- name: Start lbd, or restart it with new settings
  ansible.builtin.systemd:
    name: lbd.service
    enabled: true
    state: "{{ 'restarted' if _lbd_written.changed or not _lbd_was_installed else 'started' }}"
    daemon_reload: "{{ not _lbd_was_installed }}"
  when: _lbd_was_installed or not ansible_check_mode

- name: Delete a notification URL that is no longer used
  ansible.builtin.file:
    path: "{{ _lbd_url_file }}"
    state: absent
  when: _lbd_settings.notifications.urlFile is undefined
  diff: false

- name: Wait until the daemon is back in the cluster
  ansible.builtin.include_tasks: joined.yml
  vars:
    _lbd_awaited: ["{{ inventory_hostname }}"]
  when: _lbd_in_cluster and _lbd_before.stdout | default('') is search(_lbd_current_pattern)
