---
- name: Check the variables
  ansible.builtin.import_tasks: variables.yml

- name: Install and configure lbd
  block:
    - name: Create a temporary directory
      ansible.builtin.tempfile:
        state: directory
        prefix: lbd-ansible.
      register: _lbd_temp
      check_mode: false
      changed_when: false

    - name: Validate with the installed lbd, before anything changes
      ansible.builtin.include_tasks: validate.yml
      when: _lbd_was_installed

    - name: Get the package
      ansible.builtin.import_tasks: package.yml

    - name: Validate with the new lbd, before its first start
      ansible.builtin.include_tasks: validate.yml
      when: not _lbd_was_installed and not ansible_check_mode

    - name: Update one node after another
      ansible.builtin.import_tasks: turns.yml

  always:
    - name: Delete the temporary directory
      ansible.builtin.file:
        path: "{{ _lbd_temp.path }}"
        state: absent
      when: _lbd_temp.path is defined
      check_mode: false
      changed_when: false
      diff: false

- name: Enroll the cluster
  ansible.builtin.include_tasks: cluster.yml
  when: _lbd_in_cluster
