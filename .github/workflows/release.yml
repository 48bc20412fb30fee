# For each tag vVERSION, once `make check` has passed: both packages on the release's page, and on the project's pages an
# apt repository with a script that installs lbd from there. Each step can be run by hand.
#
# The repository needs these settings:
# - The secret SIGNING_KEY, with the key that signs the apt repository. Run this as the user who has the key (root, after
#   sudo make apt-repo), or it creates a new one:
#     gpg --armor --export-secret-keys "$(scripts/signing-key)" | gh secret set SIGNING_KEY
# - Under Pages, "GitHub Actions" as the source.
# - Under Environments, github-pages, a rule that allows the tags v* to deploy.
# - Private vulnerability reporting, to which SECURITY.md refers.
name: Release

on:
  push:
    tags: ["v*"]

permissions: {}

concurrency:
  group: release

defaults:
  run:
    shell: bash

env:
  URL: https://${{ github.repository_owner }}.github.io/${{ github.event.repository.name }}/

jobs:
  check:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    permissions:
      contents: read
    # The tests boot Debian systems on overlays, which cannot be kept on the container's own overlay.
    container:
      image: debian:13
      options: --privileged --init --shm-size=2g
      volumes:
        - /var/cache/lbd
        - /tmp
        - /lib/modules:/lib/modules:ro
    steps:
      - name: Install git, make and modprobe
        run: |
          apt-get update
          apt-get install --yes --no-install-recommends ca-certificates git make kmod
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
          # make lint needs the history to know which scripts are new.
          fetch-depth: 0
      # For a current Kubernetes, Helm and Traefik.
      - uses: mamba-org/setup-micromamba@d7c9bd84e824b79d2af72a2d4196c7f4300d3476 # v3.0.0
        with:
          init-shell: none
      - name: Install Swift, and load the module that the pod network needs
        run: |
          make packages-quick
          modprobe br_netfilter
      - name: Run the tests, also those of real programs
        run: make check

  build:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    permissions:
      contents: read
    # The packages are built in a Debian system of their own, which takes a Debian to make and all of root's rights.
    container:
      image: debian:13
      options: --privileged
      volumes:
        - /var/cache/lbd
    steps:
      - name: Install git, make and gpg
        run: |
          apt-get update
          apt-get install --yes --no-install-recommends ca-certificates git make gpg gpg-agent
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - name: See that the tag is the version's
        run: scripts/check-tag "$GITHUB_REF_NAME"
      - name: Take the key that signs the repository
        id: key
        env:
          SIGNING_KEY: ${{ secrets.SIGNING_KEY }}
        run: |
          key=$(scripts/signing-key --import <<<"$SIGNING_KEY")
          echo "fingerprint=$key" >>"$GITHUB_OUTPUT"
      - name: Build the packages and the repository
        env:
          KEY: ${{ steps.key.outputs.fingerprint }}
        run: make apt-repo KEY="$KEY" URL="$URL"
      - name: Pack the repository for the project's pages
        run: tar --create --file=dist/artifact.tar --directory=dist/apt .
      - uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
        with:
          name: github-pages
          path: dist/artifact.tar
          if-no-files-found: error
          retention-days: 1
      - uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
        with:
          name: packages
          path: dist/lbd_*.deb
          if-no-files-found: error
          retention-days: 1

  pages:
    needs: [check, build]
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    permissions:
      pages: write
      id-token: write
    environment:
      name: github-pages
      url: ${{ steps.deploy.outputs.page_url }}
    steps:
      - uses: actions/deploy-pages@cd2ce8fcbc39b97be8ca5fce6e763baed58fa128 # v5.0.0
        id: deploy
      - name: Install lbd from there, as everybody does
        run: |
          curl -fsSL --retry 20 --retry-delay 15 --retry-all-errors --output install "${URL}install"
          sudo sh install

  release:
    needs: [check, build]
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    permissions:
      contents: write
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: actions/download-artifact@3e5f45b2cfb9172054b4087a40e8e0b5a5461e7c # v8.0.1
        with:
          name: packages
          path: dist
      - name: Put the packages on the release's page
        env:
          GH_TOKEN: ${{ github.token }}
        run: scripts/publish-release "$GITHUB_REF_NAME" dist/lbd_*.deb
