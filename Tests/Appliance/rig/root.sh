#!/bin/bash
# Prints the folder of a Debian as a fresh card of a Pi holds it: systemd, cloud-init that looks for its files on the boot
# partition, Debian's settings for the kernel, and the libraries that lbd needs at run time, so that a node needs no
# network but the test's own: root.sh [SUITE], Debian 13 unless told otherwise. Made once (scripts/debian-root) and left
# as it is: each node's disk is an overlay on it. Needs root.
set -euo pipefail

readonly suite=${1:-trixie}
packages=(systemd systemd-sysv dbus iproute2 cloud-init curl libc6 libexpat1 libmnl0 libnftnl11 libsystemd0 libyaml-0-2)
case $suite in
    bookworm)
        packages+=(procps libcurl4 libmicrohttpd12 libssl3)
        # Else cloud-init sets that of the United States, for which a small system has no data.
        image_hooks=(--customize-hook='echo "locale: C.UTF-8" >"$1/etc/cloud/cloud.cfg.d/98-locale.cfg"')
        ;;
    *)
        packages+=(linux-sysctl-defaults libcurl4t64 libmicrohttpd12t64 libssl3t64 avahi-daemon)
        packages+=(network-manager netplan.io ufw)
        # Each runs only in the tests that unmask it.
        image_hooks=(--customize-hook='for unit in avahi-daemon.service avahi-daemon.socket NetworkManager.service \
            NetworkManager-wait-online.service; do ln -s /dev/null "$1/etc/systemd/system/$unit"; done')
        ;;
esac

# The settings of an image that was never booted.
readonly image='
cd "$1"
echo raspberrypi >etc/hostname
: >etc/machine-id
rm -rf etc/apt/sources.list etc/apt/sources.list.d/* var/lib/apt/lists/* var/log/apt var/log/dpkg.log
mkdir -p boot/firmware
cat >etc/cloud/cloud.cfg.d/99-image.cfg <<END
# cloud-init reads user-data, meta-data and network-config from the boot partition.
datasource_list: [NoCloud]
datasource:
  NoCloud:
    seedfrom: file:///boot/firmware/
# There is no SSH server here.
ssh_genkeytypes: []
END
'

include=$(IFS=, && printf '%s' "${packages[*]}")
exec "$(dirname "$0")/../../../scripts/debian-root" appliance "$suite" --include="$include" --customize-hook="$image" \
    "${image_hooks[@]}"
