---
- name: Install or upgrade lbd
  hosts: "{{ lbd_hosts | default('lbd') }}"
  become: true
  gather_facts: false
  roles:
    - role: lbd.cluster.lbd
