---
- name: Check where the package comes from
  ansible.builtin.assert:
    that:
      - not (lbd_package and lbd_repository)
      - lbd_package != '' or lbd_repository != '' or (_lbd_was_installed and lbd_state == 'present')
    fail_msg: Set either lbd_package to the path of a .deb file, or lbd_repository to the URL of an apt repository.
    quiet: true

- name: Check the URL of the repository
  ansible.builtin.assert:
    that: lbd_repository is match('(https?://[^@ ]+)?$')
    fail_msg: >-
      lbd_repository must be a URL such as https://apt.example.org/lbd/, without a login.
      apt reads that from /etc/apt/auth.conf.d.
    quiet: true

- name: Check the notification URL
  ansible.builtin.assert:
    that: lbd_notification_url | trim is match('(https?://[^/ ][^ ]*)?$')
    fail_msg: lbd_notification_url must begin with https:// or http://, and contain no spaces.
    quiet: true

- name: Check the form of the settings
  ansible.builtin.assert:
    that: lbd_settings is mapping
    fail_msg: lbd_settings must be a mapping with the keys of lbd.yaml(5).
    quiet: true

# lbd check also accepts Kubernetes objects, but lbd enroll does not.
- name: Check the form of the pools
  ansible.builtin.assert:
    that: not _lbd_has_pools or _lbd_pools_text | string is search('(?m)^address-pools:')
    fail_msg: >-
      lbd_pools must be the word dhcp, or have the top-level key address-pools: see lbd-pools.yaml(5).
      Apply MetalLB's custom resources with kubectl instead.
    quiet: true

- name: Read the top-level keys of settings that this role has not written # noqa: command-instead-of-module
  ansible.builtin.command:
    argv: [sed, --quiet, "/^{{ _lbd_header }}/q; s/^\\([A-Za-z]\\+\\):.*/\\1/p", "{{ _lbd_settings_file }}"]
  register: _lbd_own_keys
  check_mode: false
  changed_when: false
  # The file may be missing.
  failed_when: false

- name: Check that none of those settings gets lost
  ansible.builtin.assert:
    that: _lbd_lost_keys | length == 0
    fail_msg: >-
      {{ _lbd_settings_file }} has settings that lbd_settings lacks: {{ _lbd_lost_keys | sort | join(', ') }}.
      Add them to lbd_settings, or delete them from the file.
    quiet: true
  vars:
    _lbd_lost_keys: "{{ _lbd_own_keys.stdout_lines | difference(_lbd_settings | list) }}"
