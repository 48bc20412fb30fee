---
- name: Write the settings to a temporary file
  ansible.builtin.copy:
    content: "{{ _lbd_settings_text }}"
    dest: "{{ _lbd_temp.path }}/lbd.yaml"
    mode: "0644"
  check_mode: false
  changed_when: false
  diff: false

- name: Run lbd check on the settings
  ansible.builtin.command: lbd check --config {{ _lbd_temp.path | quote }}/lbd.yaml
  register: _lbd_settings_check
  check_mode: false
  changed_when: false
  failed_when: false

- name: Require valid settings
  ansible.builtin.assert:
    that: _lbd_settings_check.rc == 0
    fail_msg: >-
      {{ _lbd_settings_check.stderr | replace(_lbd_temp.path ~ '/lbd.yaml', 'lbd_settings')
         | regex_replace('lbd_settings:[:0-9]+', 'lbd_settings:') }}
    quiet: true

- name: Run lbd check on the pools
  ansible.builtin.command:
    cmd: lbd check -
    stdin: "{{ _lbd_pools_text }}"
  register: _lbd_pools_check
  when: _lbd_has_pools
  check_mode: false
  changed_when: false
  failed_when: false
  # Pools may contain BGP passwords.
  no_log: true

- name: Require valid pools
  ansible.builtin.assert:
    that: _lbd_pools_check.rc == 0
    fail_msg: "{{ _lbd_pools_check.stderr | replace('/dev/stdin', 'lbd_pools') }}"
    quiet: true
  when: _lbd_has_pools
