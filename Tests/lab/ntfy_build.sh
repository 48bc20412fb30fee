#!/bin/bash
# Prints the folder that holds ntfy, the only line on standard output. Debian has no package of it, so it comes from
# conda-forge, which needs micromamba. It is kept in ${LBD_CACHE:-/var/cache/lbd}/ntfy-VERSION.
set -euo pipefail
topic=ntfy
# shellcheck source=../../scripts/steps.sh
source "$(dirname "$0")/../../scripts/steps.sh"

readonly version=2.21.0

fetch_program() {
    command -v micromamba >/dev/null || die 'ntfy comes from conda-forge: install micromamba'
    step "fetching ntfy $version from conda-forge" 10 micromamba create --yes --prefix "$work/environment" \
        --root-prefix "$work/root" --channel conda-forge "ntfy=$version"
    mkdir "$work/result"
    cp "$work/environment/bin/ntfy" "$work/result/"
    "$work/result/ntfy" --help >&2 || die 'ntfy does not run'
}

keep "ntfy-$version" fetch_program
