---
# First, because the handover of the addresses needs the open ports.
- name: Stop lbd
  ansible.builtin.systemd:
    name: lbd.service
    state: stopped
  when: _lbd_was_installed

- name: Read the firewall
  ansible.builtin.import_tasks: ufw.yml

# Before the purge, which deletes the profile that the rule names.
- name: Close lbd's ports in ufw
  ansible.builtin.include_tasks: run.yml
  vars:
    _lbd_command: ufw delete allow lbd
  when: "'ufw allow lbd' in _lbd_ufw.stdout_lines"

- name: Purge lbd
  ansible.builtin.include_tasks: run.yml
  vars:
    _lbd_command: "{{ _lbd_apt }} purge lbd"
  when: _lbd_dpkg.rc == 0

- name: Delete the apt source
  ansible.builtin.file:
    path: "{{ _lbd_sources_file }}"
    state: absent
