---
- name: Get the package from a file
  when: lbd_package != ''
  check_mode: false
  block:
    - name: Copy the package
      ansible.builtin.copy:
        src: "{{ lbd_package }}"
        dest: "{{ _lbd_target }}"
        mode: "0644"
      changed_when: false
      diff: false

    - name: Read the name and the architecture of the package
      ansible.builtin.command: dpkg-deb --field {{ _lbd_target | quote }} Package Architecture
      register: _lbd_fields
      changed_when: false
      failed_when: false

    - name: Read the architecture of the node
      ansible.builtin.command: dpkg --print-architecture
      register: _lbd_architecture
      changed_when: false

    - name: Require lbd's package for this architecture
      ansible.builtin.assert:
        that: _lbd_fields.stdout.split()[1::2] == ['lbd', _lbd_architecture.stdout]
        fail_msg: >-
          {{ lbd_package }} is not lbd's package for {{ _lbd_architecture.stdout }}
          ({{ (_lbd_fields.stdout_lines + _lbd_fields.stderr_lines) | join(', ') }}).
          lbd has packages for arm64 and amd64.
        quiet: true

- name: Get the package from a repository
  ansible.builtin.include_tasks: repository.yml
  when: lbd_repository != ''

- name: Ask apt whether it would upgrade lbd
  ansible.builtin.command: "{{ _lbd_apt_install }} --simulate"
  environment: "{{ _lbd_environment }}"
  register: _lbd_simulation
  when: _lbd_was_installed and (lbd_package != '' or lbd_state == 'latest')
  check_mode: false
  changed_when: false

- name: Update the package lists, for lbd's dependencies # noqa: command-instead-of-module
  ansible.builtin.command: apt-get update
  when: _lbd_needs_package and not ansible_check_mode
  changed_when: false
  # Another program's repository may be broken. If that matters, the installation fails.
  failed_when: false

# With SYSTEMD_OFFLINE the package does not start the daemon, whose settings are still missing.
- name: Install lbd
  ansible.builtin.include_tasks: run.yml
  vars:
    _lbd_command: env SYSTEMD_OFFLINE=1 {{ _lbd_apt_install }}
  when: not _lbd_was_installed
