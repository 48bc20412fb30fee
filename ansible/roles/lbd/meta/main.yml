---
galaxy_info:
  author: lbd maintainers
  description: Installs, upgrades and removes lbd
  license: Apache-2.0
  min_ansible_version: "2.14"
  platforms:
    - name: Debian
    - name: Ubuntu
