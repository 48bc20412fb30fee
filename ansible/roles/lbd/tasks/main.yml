---
- name: Read the user ID
  ansible.builtin.command: id --user
  register: _lbd_user
  check_mode: false
  changed_when: false

- name: Require root
  ansible.builtin.assert:
    that: _lbd_user.stdout == '0'
    fail_msg: "This role needs root. Add `become: true` to the play."
    quiet: true

# A node that fails stays busy, which stops all others: see turn.yml.
- name: Begin the preparation
  ansible.builtin.set_fact:
    _lbd_busy: true

- name: Read the state of the package
  ansible.builtin.command: dpkg-query --status lbd
  register: _lbd_dpkg
  check_mode: false
  changed_when: false
  failed_when: _lbd_dpkg.rc > 1

- name: Install or upgrade lbd
  ansible.builtin.include_tasks: present.yml
  when: lbd_state != 'absent'

- name: Remove lbd from one node after another
  ansible.builtin.include_tasks: turns.yml
  when: lbd_state == 'absent'
