---
namespace: lbd
name: cluster
version: 0.8.0
description: Installs, upgrades and removes lbd, a load balancer for Kubernetes on Raspberry Pis
readme: README.md
authors: [lbd maintainers]
license: [Apache-2.0]
# ansible-lint requires the key.
repository: ""
tags: [networking, linux]
