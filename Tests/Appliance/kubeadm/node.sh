#!/bin/bash
# node.sh NAME: the first process of a node's containerd, kubelet and kube-proxy, in namespaces of their own and in the
# node's folder. What they write stays there, and all ends with this process.
set -euo pipefail

hostname "$1"
mount --types overlay overlay --options lowerdir=/etc,upperdir=etc,workdir=etc-work /etc
mount --mkdir --bind kubernetes /etc/kubernetes
mount --bind lib /var/lib
mount --bind log /var/log
mount --types tmpfs none /run
mount --make-rshared /
containerd --config containerd.toml &>log/containerd &

until [[ -e /var/lib/kubelet/config.yaml ]]; do sleep 0.2; done
kube-proxy --kubeconfig=../gooseberry/kubernetes/admin.conf --cluster-cidr=10.244.0.0/16 --conntrack-max-per-core=0 \
    &>>log/kube-proxy &
# As kubeadm's unit for it does: it ends until kubeadm has written all of its files.
for _ in {1..100}; do
    kubelet --config=/var/lib/kubelet/config.yaml --kubeconfig=/etc/kubernetes/kubelet.conf \
        --bootstrap-kubeconfig=/etc/kubernetes/bootstrap-kubelet.conf &>>log/kubelet || sleep 1
done
