#!/bin/bash
# Builds the fuzzers in .build-fuzz: build.sh [FUZZER...], all of them unless some are named.
set -eu -o pipefail

cd "$(dirname "$0")/../.."
export PATH=$PATH:/usr/libexec/swift/bin
[ $# -gt 0 ] || set -- Tests/Fuzz/Sources/*
for fuzzer in "$@"; do
    # What only the Balancer itself knows can be tested.
    LBD_FUZZ=1 swift build --scratch-path .build-fuzz --configuration release --sanitize fuzzer \
        -Xswiftc -enable-testing --product "${fuzzer##*/}"
done
