#!/bin/bash
# Prints the folder that holds traefik, the only line on standard output. Debian has no package of it, so it comes from
# conda-forge, which needs micromamba. It is kept in ${LBD_CACHE:-/var/cache/lbd}/traefik-VERSION.
set -euo pipefail
topic=traefik
# shellcheck source=../../scripts/steps.sh
source "$(dirname "$0")/../../scripts/steps.sh"

readonly version=3.7.1

keep "traefik-$version" from_conda_forge "traefik=$version" version
