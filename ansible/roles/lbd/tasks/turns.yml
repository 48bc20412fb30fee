---
- name: End the preparation
  ansible.builtin.set_fact:
    _lbd_busy: false

# Ansible runs each item's tasks to their end before it begins the next item's, so the play needs no `serial`.
- name: Wait for this node's turn
  ansible.builtin.include_tasks: turn.yml
  loop: "{{ ansible_play_batch }}"
  loop_control:
    loop_var: _lbd_turn
  when: _lbd_turn == inventory_hostname
