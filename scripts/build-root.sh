# shellcheck shell=bash disable=SC2016,SC2034,SC2154,SC2164 # The sourcing script shares variables, and has set -e.
# For scripts that build lbd in a clean Debian 13 without network, which holds the build dependencies and nothing else.
# Source it after steps.sh, in the checkout's top folder, with `host` set to the architecture to build for.

readonly suite=trixie
build=$(dpkg --print-architecture)

# The Debian system to build in. apt reads from debian/control what it has to hold.
build_root() {
    # The hooks of mmdebstrap see it; as a part of its options it is a part of what tells this system from others.
    local source
    source=$(sed '/^$/,$d' debian/control)
    local options=(
        --customize-hook="mkdir -p \"\$1/tmp/lbd/debian\"; cat >\"\$1/tmp/lbd/debian/control\" <<'END'
$source
END"
    )
    if [[ $host == "$build" ]]; then
        options+=(
            --include=build-essential
            --customize-hook='chroot "$1" apt-get build-dep --yes --no-install-recommends /tmp/lbd'
        )
    else
        options+=(
            --architectures="$build,$host"
            --include="build-essential,crossbuild-essential-$host"
            --customize-hook="chroot \"\$1\" apt-get build-dep --yes --no-install-recommends --host-architecture $host /tmp/lbd"
            --customize-hook="chroot \"\$1\" bash -e -c '$(declare -f unpack_swift); unpack_swift $host'"
        )
    fi
    scripts/debian-root "build-$host" "$suite" "${options[@]}" --customize-hook='rm -r "$1/tmp/lbd"'
}

# Where debian/rules looks for the other architecture's standard library: two packages of the compiler cannot both be
# installed.
unpack_swift() {
    local folder
    folder=/usr/$(dpkg-architecture -a"$1" -qDEB_HOST_GNU_TYPE)/swift
    cd /tmp/lbd
    apt-get download "swiftlang:$1"
    mkdir -p "$folder"
    dpkg-deb --fsys-tarfile swiftlang_*.deb |
        tar -x -C "$folder" --strip-components=4 ./usr/libexec/swift/lib/swift_static ./usr/libexec/swift/lib/clang
}

# What git knows of or would, as far as it is there, and nothing that was built.
source_files() {
    local file
    git -c safe.directory='*' ls-files -z --cached --others --exclude-standard | while IFS= read -r -d '' file; do
        [[ ! -e $file ]] || printf '%s\0' "$file"
    done
}

# Sets `tree` to the folder in the cache that keeps the last build in the Debian system $1, and locks it.
use_kept_tree() {
    tree=$cache/tree-${1##*/build-}
    lock "tree-$host"
}

# Copies the sources to the folder $1. Only files whose content has changed get a new time, whichever checkout they are
# from, so only they are compiled again.
copy_sources() {
    mkdir -p "$work/sources" "$1"
    source_files | tar -c --null --files-from=- | tar -x -C "$work/sources"
    chown -R nobody: "$work/sources"
    chown nobody: "${1%/*}"
    rsync --archive --no-times --checksum --delete --exclude=/debian/build "$work/sources/" "$1"
}
