#!/bin/bash
# Prints the folder that holds ntfy, the only line on standard output. Debian has no package of it, so it comes from
# conda-forge, which needs micromamba. It is kept in ${LBD_CACHE:-/var/cache/lbd}/ntfy-VERSION.
set -euo pipefail
topic=ntfy
# shellcheck source=../../scripts/steps.sh
source "$(dirname "$0")/../../scripts/steps.sh"

readonly version=2.21.0

keep "ntfy-$version" from_conda_forge "ntfy=$version" --help
