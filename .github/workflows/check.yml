# For each push and pull request: the part of `make check` that needs no network namespaces.
name: Check

on:
  push:
    branches: ["**"]
  pull_request:

permissions: {}

concurrency:
  group: check-${{ github.ref }}
  cancel-in-progress: true

jobs:
  check:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    permissions:
      contents: read
    # Its Swift, 6.0.3, is the oldest that lbd supports.
    container: debian:13
    steps:
      - name: Install git and make
        run: |
          apt-get update
          apt-get install --yes --no-install-recommends ca-certificates git make
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
          # make lint needs the history to know which scripts are new.
          fetch-depth: 0
      - name: Install Swift and the libraries
        run: make packages-quick
      - name: Lint
        run: make lint
      - name: Run the unit tests and the short simulation
        run: make check-quick
