#!/bin/bash
# Prints the folder that holds helm, the only line on standard output. It is conda-forge's where there is micromamba, kept
# in ${LBD_CACHE:-/var/cache/lbd}/helm-VERSION. Debian has none: elsewhere it is the folder of a small script that does
# by kubectl what the tests need of Helm.
set -euo pipefail
topic=helm
source "$(dirname "$0")/../../scripts/steps.sh"

readonly newest=4.2.0

if command -v micromamba >/dev/null; then
    (keep "helm-$newest" from_conda_forge "kubernetes-helm=$newest" version) && exit
fi
say 'there is no Helm here: kubectl plays its part'
realpath "$(dirname "$0")/helm"
