---
- name: Run {{ _lbd_command }}
  ansible.builtin.command: "{{ _lbd_command }}"
  environment: "{{ _lbd_environment }}"
  when: not ansible_check_mode
  changed_when: true

- name: Report the command in check mode
  ansible.builtin.debug:
    msg: "Would run: {{ _lbd_command }}"
  when: ansible_check_mode
  changed_when: true
