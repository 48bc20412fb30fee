---
- name: End the preparation
  ansible.builtin.set_fact:
    _lbd_busy: false

# Ansible merges the hosts' includes only if their items are equal. These differ, so it runs one after another, and the
# play needs no `serial`. The throttle keeps them in the play's order.
- name: Take turns
  throttle: 1
  block:
    - name: Wait for this node's turn
      ansible.builtin.include_tasks: turn.yml
      loop: ["{{ inventory_hostname }}"]
      loop_control:
        loop_var: _lbd_turn
