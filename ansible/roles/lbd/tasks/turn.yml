---
- name: Check that no other node has failed
  ansible.builtin.assert:
    that: _lbd_busy_hosts | length == 0
    fail_msg: This node was not changed, because the role has not finished on {{ _lbd_busy_hosts | join(', ') }}.
    quiet: true
  vars:
    _lbd_busy_hosts: >-
      {{ ansible_play_hosts_all | zip(ansible_play_hosts_all | map('extract', hostvars, '_lbd_busy') | map('default'))
         | selectattr(1) | map('first') | list }}

- name: Begin the turn
  ansible.builtin.set_fact:
    _lbd_busy: true

- name: Update the node
  ansible.builtin.include_tasks: update.yml
  when: lbd_state != 'absent'

- name: Remove lbd from the node
  ansible.builtin.include_tasks: purge.yml
  when: lbd_state == 'absent'

- name: End the turn
  ansible.builtin.set_fact:
    _lbd_busy: false
