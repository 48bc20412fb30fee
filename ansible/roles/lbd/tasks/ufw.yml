---
- name: Read ufw's state and rules
  ansible.builtin.shell: if command -v ufw; then ufw status && ufw show added; fi
  environment:
    LC_ALL: C
  register: _lbd_ufw
  check_mode: false
  changed_when: false
  # An inactive ufw may lack what it needs in the kernel.
  failed_when: false
