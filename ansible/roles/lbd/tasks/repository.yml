---
- name: Look for the repository among apt's sources
  ansible.builtin.command:
    argv: [grep, --line-regexp, --fixed-strings, "URIs: {{ _lbd_repository }}", "{{ _lbd_sources_file }}"]
  register: _lbd_source
  check_mode: false
  changed_when: false
  failed_when: false

# Only once, so that whoever takes over the web server cannot replace the signing key.
- name: Add the repository
  when: _lbd_source.rc != 0
  vars:
    _lbd_download: "{{ _lbd_temp.path }}/lbd.sources"
  block:
    # apt's own downloader knows the node's proxy and logins.
    - name: Download the repository's source and key
      ansible.builtin.command:
        argv: [/usr/lib/apt/apt-helper, download-file, "{{ _lbd_repository }}lbd.sources", "{{ _lbd_download }}"]
      check_mode: false
      changed_when: false

    - name: Check that apt can use the repository
      ansible.builtin.command: "{{ _lbd_apt_update_one }} -o Dir::Etc::sourcelist={{ _lbd_download | quote }}"
      when: not ansible_check_mode
      changed_when: false

    # apt refuses all work while two sources name different keys for one repository.
    - name: Check that no other source conflicts with it # noqa: command-instead-of-module
      ansible.builtin.command: apt-get indextargets -o Dir::Etc::sourcelist={{ _lbd_download | quote }}
      check_mode: false
      changed_when: false

    - name: Install the source
      ansible.builtin.copy:
        src: "{{ _lbd_download }}"
        remote_src: true
        dest: "{{ _lbd_sources_file }}"
        owner: root
        group: root
        mode: "0644"

- name: Update the repository's package list
  ansible.builtin.command: "{{ _lbd_apt_update_one }} -o Dir::Etc::sourcelist={{ _lbd_sources_file }}"
  when: _lbd_source.rc == 0 and lbd_state == 'latest'
  check_mode: false
  changed_when: false
