---
- name: Remove lbd
  hosts: "{{ lbd_hosts | default('lbd') }}"
  become: true
  gather_facts: false
  roles:
    - role: lbd.cluster.lbd
      lbd_state: absent
