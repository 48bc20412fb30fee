#!/bin/bash
# Prints the folder that holds traefik, the only line on standard output. Debian has no package of it, so it comes from
# conda-forge, which needs micromamba. It is kept in ${LBD_CACHE:-/var/cache/lbd}/traefik-VERSION.
set -euo pipefail
topic=traefik
# shellcheck source=../../scripts/steps.sh
source "$(dirname "$0")/../../scripts/steps.sh"

readonly version=3.7.1

fetch_program() {
    command -v micromamba >/dev/null || die 'Traefik comes from conda-forge: install micromamba'
    step "fetching traefik $version from conda-forge" 10 micromamba create --yes --prefix "$work/environment" \
        --root-prefix "$work/root" --channel conda-forge "traefik=$version"
    mkdir "$work/result"
    cp "$work/environment/bin/traefik" "$work/result/"
    "$work/result/traefik" version >&2 || die 'traefik does not run'
}

keep "traefik-$version" fetch_program
