# lbd: build, try out and check. `make help` lists the targets.
SHELL := /bin/bash
.SHELLFLAGS := -eu -o pipefail -c
.DEFAULT_GOAL := build

# Debian's swiftlang keeps most of its tools in the first. A user's PATH, kept by sudo for Swift's sake, lacks the others.
export PATH := $(PATH):/usr/libexec/swift/bin:/usr/sbin:/sbin

PYTHON := /usr/bin/python3
RUN_MODULE := PYTHONPATH=$(CURDIR)/Tests $(PYTHON) -m
PYTEST := $(PYTHON) -m pytest -p no:cacheprovider
# Builds run as the owner of the checkout, also under sudo.
AS_OWNER := scripts/as-owner
SWIFT := $(AS_OWNER) swift
# The Swift tests have two builds: one compiles fast, the other runs fast. Neither is in .build, where -warnings-as-errors
# would make plain `swift test` compile everything again.
TEST_FLAGS := --build-tests -debug-info-format none -Xswiftc -warnings-as-errors
QUICK_TEST := $(AS_OWNER) scripts/swift-test .build-quick
TIER := long
OPTIMIZED_TEST = LBD_TIER=$(TIER) $(AS_OWNER) scripts/swift-test .build-optimized
SIMULATIONS := ^(Simulation\.|SWIMTests\.NetworkTests/)
# ONLY=… is an expression for pytest's -k. Otherwise the tests in Tests/check.txt run, or all with VARIANTS=1.
NAMED = $(if $(ONLY),-k '$(ONLY)')
IS_LONG = $(filter 1,$(VARIANTS))
SELECTION = $(or $(NAMED),$(if $(IS_LONG),,-m check))
DOCS_BUILD := .build-quick
DOCS_TEST = LBD_BINARY=$(CURDIR)/$(DOCS_BUILD)/debug/lbd $(AS_OWNER) $(PYTEST) $(NAMED) --quiet Tests/Docs
# In batches: with --parallel, swift format opens all its files at once, and Debian's default limit is 1024.
SWIFT_FORMAT := xargs --null --max-args=500 $(SWIFT) format
GREP_TESTS := grep --recursive --include='*.swift' --null --line-regexp 'import Testing' Package.swift Sources Tests
# Tests may force unwrap. Newer toolchains exempt their files anyway, but Debian 13's Swift 6.0.3 does not.
TEST_STYLE := --configuration "$$(sed '/NeverForceUnwrap/s/true/false/' .swift-format)"
RELEASE := .build/release/lbd
# The program in this machine's package. `make check` tests it and need not build another.
PACKAGED := .build/packaged/usr/bin/lbd
# The program that the tests of the whole daemon run.
PROGRAM := $(RELEASE)
DEMO_PROGRAM := .build-demo/$(if $(shell command -v swift),release,portable)/lbd
# So many files of interop tests run side by side, each in networks of its own. More starve the peers on two cores.
WORKERS := 6
# What shows most of how a node of Debian 12 differs: a first boot, an installation by the manual, a restart, a bypass,
# a shutdown.
ON_DEBIAN_12 := test_first_boot.py test_install.py test_service.py::test_a_restart_moves_nothing_and_loses_nothing \
  test_unplugged.py::test_a_pulled_plug_is_bypassed_over_a_restart_and_an_upgrade \
  test_unplugged.py::test_a_reboot_hands_over_before_k3s_ends_the_pod_network
VERSION := $(shell sed -n '1s/^lbd (\(.*\)).*/\1/p' debian/changelog)
DEB_SOURCES := $(shell find Package.swift README.md Sources completions debian docs kubernetes monitoring \
  systemd ufw)
DEB := dist/lbd_$(VERSION)_$(shell dpkg --print-architecture).deb
DEB_ARM64 := dist/lbd_$(VERSION)_arm64.deb
ARCHITECTURES := amd64 arm64
DEBS := $(ARCHITECTURES:%=dist/lbd_$(VERSION)_%.deb)
# What `make deb` builds.
ARCH := $(ARCHITECTURES)
$(if $(filter-out $(ARCHITECTURES),$(ARCH)),$(error There is no package for ARCH=$(ARCH). Use arm64 (Raspberry Pi) or amd64))

# Debian packages: to build; to try out; to package; to check. kubectl may come from elsewhere.
# Swift links with the C++ compiler's library. Its toolchain from elsewhere than Debian loads the last three.
BUILD_PACKAGES := make git g++ pkg-config libsystemd-dev libcurl4-openssl-dev libyaml-dev libssl-dev libmicrohttpd-dev \
  libexpat1-dev libnftnl-dev libmnl-dev libncurses6 libsqlite3-0 libxml2
QUICK_PACKAGES := $(BUILD_PACKAGES) python3-pytest python3-pytest-timeout python3-pytest-xdist python3-pycurl python3-yaml
DEMO_PACKAGES := $(BUILD_PACKAGES) python3 python3-yaml iproute2 iptables nftables dnsmasq-base curl openssl
DEB_PACKAGES := make git rsync mmdebstrap systemd-container debian-archive-keyring
APT_REPO_PACKAGES := $(DEB_PACKAGES) reprepro gpg gpg-agent
# Another kernel for tests that want what this machine's own may lack; Debian has it for this architecture.
UML_PACKAGES := $(if $(filter amd64,$(shell dpkg --print-architecture)),user-mode-linux)
LINT_PACKAGES := git flake8 shellcheck ansible-core ansible-lint
CHECK_PACKAGES := $(sort $(QUICK_PACKAGES) $(LINT_PACKAGES) $(DEMO_PACKAGES) $(APT_REPO_PACKAGES)) procps jq conntrack strace \
  kubectl=kubernetes-client arping serf prometheus-alertmanager bird2 frr gobgpd ndisc6 iputils-ping isc-dhcp-server arp-scan prometheus chromium chromium-driver python3-selenium python3-zeroconf tcpdump busybox radvd miniupnpd miniupnpd-nftables avahi-daemon avahi-utils dbus-daemon kmod $(UML_PACKAGES)
ARM64_PACKAGES := $(CHECK_PACKAGES) arch-test qemu-user-static qemu-system-arm e2fsprogs
RELEASE_PACKAGES := $(ARM64_PACKAGES) piuparts
BENCH_PACKAGES := $(CHECK_PACKAGES) keepalived e2fsprogs

.PHONY: help build release lint format check-quick simulation soak check check-long check-release check-packages check-soaks check-upgrade check-kubeadm check-arm64 fuzzers fuzz interop packaging appliance \
  bench bench-failover bench-api-server bench-migration soak-alarms soak-calm demo screenshots deb install apt-repo clean root appliance-trixie appliance-bookworm test-systems real-programs packages-build packages-quick packages-check packages-deb packages-bench \
  test quick-tests unit-tests failed-seeds long-tests optimized-tests docs-tests simulation-short always

help: ## list the targets
	@grep -hE '^[a-z0-9-]+:.*##' $(MAKEFILE_LIST) | sed 's/:.*## /\t/' | expand -t 18

# The first prerequisite of each target that needs root, so that nothing is built before the refusal.
root:
	@((EUID == 0)) || { echo "This needs root. Run: sudo make $(strip $(MAKECMDGOALS) $(MAKEOVERRIDES))" >&2; exit 1; }

packages-build:
	@scripts/require-swift
	@scripts/install-packages $(BUILD_PACKAGES)

packages-quick: ## install Swift and the other packages that make and make check-quick need, as root
	@scripts/require-swift
	@scripts/install-packages $(QUICK_PACKAGES)

packages-check:
	@scripts/require-swift
	@scripts/install-packages $(CHECK_PACKAGES)

packages-deb:
	@scripts/install-packages $(DEB_PACKAGES)

build: packages-build ## the daemon with debugging symbols: .build/debug/lbd
	$(SWIFT) build --product lbd

release: packages-build ## the daemon as it is shipped: .build/release/lbd
	jobs=$$(scripts/build-jobs release); $(SWIFT) build --jobs $$jobs --configuration release --product lbd --static-swift-stdlib

$(RELEASE): release

$(PACKAGED): $(DEB)
	rm -rf .build/packaged
	@$(AS_OWNER) mkdir -p .build
	$(AS_OWNER) dpkg-deb --extract $< .build/packaged
	@touch $@

deb: root $(ARCH:%=dist/lbd_$(VERSION)_%.deb) ## the Debian packages in dist/, as root (ARCH=arm64: only the Pi's; CLEAN=1: compile everything again)

$(DEBS): dist/lbd_$(VERSION)_%.deb: $(DEB_SOURCES) $(if $(filter 1,$(CLEAN)),always) | packages-deb
	@echo "Building the $* package in a clean Debian 13"
	scripts/make-deb $* dist
	@touch $@

install: root ## this machine's package, built and installed, as root
	@$(MAKE) --no-print-directory --silent $(DEB)
	@scripts/install-deb $(DEB)

apt-repo: root ## a signed apt repository for a web server, as root: dist/apt (URL=its address, KEY=fingerprint of a key of yours)
	@scripts/install-packages $(APT_REPO_PACKAGES)
	@URL="$(URL)" scripts/make-apt-repo "$(KEY)" dist/apt
	@$(MAKE) --no-print-directory deb
	URL="$(URL)" scripts/make-apt-repo "$(KEY)" dist/apt $(DEBS)

# The demo's program is not optimized, so that it builds fast. `release` compiles whole modules, which is faster still.
.build-demo/release/lbd: packages-build
	@echo "Building lbd without optimization"
	jobs=$$(scripts/build-jobs demo); $(SWIFT) build --jobs $$jobs --scratch-path .build-demo --product lbd \
	  --configuration release -Xswiftc -Onone -debug-info-format none

# The same on a machine without Swift.
.build-demo/portable/lbd: packages-deb
	scripts/make-demo-program $@

demo: root ## three nodes, a router and a client in network namespaces (HOLD=1: keep it up; KUBE=real: a real API server)
	@scripts/install-packages $(DEMO_PACKAGES)
	@$(MAKE) --no-print-directory --silent $(DEMO_PROGRAM)
	@kubectl=$$(scripts/find-kubectl); PATH="$$PATH:$${kubectl%/*}" LBD_BINARY=$(CURDIR)/$(DEMO_PROGRAM) $(RUN_MODULE) Demo

screenshots: root packages-check build ## the web page in several states and sizes, into dist/screenshots; renews README's docs/page.png
	$(RUN_MODULE) Demo.screenshots dist/screenshots docs/page.png

lint: ## formatting, as .swift-format says; new scripts by flake8 and shellcheck; the Ansible collection
	@scripts/install-packages $(LINT_PACKAGES)
	$(GREP_TESTS) --files-without-match | $(SWIFT_FORMAT) lint --strict --parallel
	$(GREP_TESTS) --files-with-matches | $(SWIFT_FORMAT) lint --strict --parallel $(TEST_STYLE)
	scripts/lint-test-macros
	scripts/lint-scripts
	scripts/lint-ansible

format: ## put the sources into shape
	find Package.swift Sources Tests -name '*.swift' -print0 | $(SWIFT_FORMAT) --in-place --parallel

quick-tests: packages-quick
	$(SWIFT) build $(TEST_FLAGS) --scratch-path .build-quick -Xswiftc -gline-tables-only

optimized-tests: packages-build
	LBD_OPTIMIZE=$(TIER) $(SWIFT) build $(TEST_FLAGS) --scratch-path .build-optimized

test: quick-tests ## the Swift tests whose names match ONLY=regex, also slow ones
	LBD_TIER=long $(QUICK_TEST) --filter '$(or $(ONLY),$(error Say which tests, for example: make test ONLY=PingTests))'

check-quick: quick-tests ## unit tests, the docs, and a few seeds of the simulation; needs root only to install packages
	$(QUICK_TEST)
	$(DOCS_TEST)

# Without optimization, the seeds take longer than the optimized build. The unit tests share that build.
unit-tests failed-seeds: TIER := check
unit-tests long-tests: DOCS_BUILD := .build-optimized
unit-tests long-tests: packages-quick optimized-tests
	$(OPTIMIZED_TEST) --skip '$(SIMULATIONS)'
	$(DOCS_TEST)

failed-seeds: optimized-tests
	LBD_TEST_SECONDS=3600 $(OPTIMIZED_TEST) --filter '$(SIMULATIONS)'

docs-tests: quick-tests
	$(DOCS_TEST)

simulation: ## all seeds of the simulation, and the bugs that it has to find (ONLY=regex)
simulation-short: ## some hundred seeds, and each that has ever failed
simulation: export SIM_MANY := 1
simulation simulation-short: optimized-tests
	LBD_TEST_SECONDS=$(if $(SIM_MANY),14400,2400) $(OPTIMIZED_TEST) --filter '$(or $(ONLY),$(SIMULATIONS))'
	$(AS_OWNER) scripts/check-traces $(if $(SIM_MANY),10,3)

soak: optimized-tests ## SEEDS=n seeds more of the simulation, of each kind, from the seed FROM=k on
	SIM_SEEDS=$(or $(SEEDS),10000) SIM_FROM=$(or $(FROM),1000000) LBD_TEST_SECONDS=$$((900 + 60 * $(or $(SEEDS),10000))) \
	  $(OPTIMIZED_TEST) --filter 'Simulation\.(SimulationTests|FailoverTests)'

fuzzers: packages-check
	$(AS_OWNER) Tests/Fuzz/build.sh

fuzz: packages-check ## two minutes of fuzzing from the kept corpus
	$(AS_OWNER) Tests/Fuzz/run.sh 13

INTEROP = cd Tests/Interop && LBD_BINARY=$(CURDIR)/$(PROGRAM) $(PYTEST) $(SELECTION) --dist=loadfile --ignore=upgrade

interop: root packages-check $(PROGRAM) ## the daemon among real peers, in network namespaces (ONLY=name; VARIANTS=1: all tests)
	Tests/lab/kube_build.sh
	Tests/lab/kube_build.sh oldest
	Tests/lab/helm_build.sh
	$(INTEROP) --numprocesses=$(if $(ONLY),2,$(WORKERS)) --durations=10

packaging: root packages-check $(DEB) ## the Debian package, looked at and installed
	cd Tests/Packaging && $(PYTEST) $(SELECTION) --durations=5 --ignore=release --ignore=upgrade

appliance: appliance-trixie appliance-bookworm ## nodes that boot: Debian 13 and 12, cloud-init, apt, systemd

appliance-trixie: APPLIANCE_TESTS = $(SELECTION) --durations=10 --ignore=arm64 --ignore=kubeadm
appliance-bookworm: APPLIANCE_TESTS = $(NAMED) $(ON_DEBIAN_12)
appliance-trixie appliance-bookworm: appliance-%: root packages-check $(PROGRAM) $(DEB)
	Tests/lab/kube_build.sh >/dev/null
	Tests/Appliance/rig/root.sh $* >/dev/null
	cd Tests/Appliance && LBD_SUITE=$* LBD_BINARY=$(CURDIR)/$(PROGRAM) LBD_PACKAGE=$(CURDIR)/$(DEB) \
	  $(PYTEST) $(APPLIANCE_TESTS)

check-arm64: root packages-check $(PACKAGED) $(DEB_ARM64) ## emulated arm64 machines that boot, with pages of 4 and 16 KiB: Debian's kernels, systemd, lbd
	@scripts/install-packages $(ARM64_PACKAGES)
	Tests/lab/kube_build.sh >/dev/null
	Tests/Appliance/arm64/root.sh >/dev/null
	cd Tests/Appliance && LBD_BINARY=$(CURDIR)/$(PACKAGED) LBD_PACKAGE=$(CURDIR)/$(DEB_ARM64) \
	  $(PYTEST) --timeout=3600 arm64

check-kubeadm: root packages-check $(DEB) ## docs/install.md on a cluster by kubeadm, with real kubelets and pods, and each node's plug pulled (ONLY=short_outage, returns, hung or lone_pod; needs micromamba)
	@scripts/install-packages containerd=containerd runc=runc docker-registry=docker-registry containernetworking-plugins
	cd Tests/Appliance && LBD_PACKAGE=$(CURDIR)/$(DEB) $(PYTEST) $(NAMED) --timeout=3600 kubeadm

check-upgrade: root packages-check $(PACKAGED) ## from the last release and back, node by node and by the package; a start on what each release has stored
	scripts/released-build >/dev/null
	cd Tests/Interop && LBD_BINARY=$(CURDIR)/$(PACKAGED) \
	  $(PYTEST) $(NAMED) --numprocesses=$(WORKERS) --dist=loadfile upgrade test_samples.py
	cd Tests/Packaging && $(PYTEST) upgrade

# The Debian systems of the packaging and appliance tests.
SUITES = trixie $(if $(IS_LONG),bookworm)
test-systems:
	for suite in $(SUITES); do \
	  (cd Tests/Packaging && PYTHONPATH=.. $(PYTHON) -c "import debian; debian.packaging_root('$$suite')"); \
	  Tests/Appliance/rig/root.sh $$suite; \
	done

# appliance-trixie takes longer than the targets beside it together, so it is also the last to restore the sysctls.
real-programs: root $(PACKAGED) ## the tests of the package and the whole daemon in Tests/check.txt, as root (VARIANTS=1: all)
	$(MAKE) interop PROGRAM=$(PACKAGED)
	$(MAKE) --jobs=2 --output-sync=target $(SUITES:%=appliance-%) packaging PROGRAM=$(PACKAGED)

# Builds and the simulation know no clock, so they get the processor time that the other tests leave.
check: root packages-check ## lint, unit tests, seeds that once failed, the package, and one real test for each kind of fault
	$(MAKE) lint
	scripts/meanwhile '$(MAKE) --jobs=1 $(if $(IS_LONG),simulation,failed-seeds) $(ALSO_MEANWHILE)' \
	  sh -c '$(MAKE) --jobs=2 $(PACKAGED) test-systems && $(MAKE) --jobs=1 real-programs $(ALSO)'
	$(MAKE) $(if $(IS_LONG),long-tests,unit-tests)

check-long: root ## make check with all tests of real programs, Debian 12, and the whole simulation
	$(MAKE) check VARIANTS=1

check-release: root ## for a release: check-long, with fuzzing, the upgrade and kubeadm
	$(MAKE) check VARIANTS=1 ALSO='check-upgrade check-kubeadm' ALSO_MEANWHILE=fuzzers
	$(MAKE) fuzz

check-packages: root packages-check ## after a change to the packaging: clean and reproducible builds, piuparts, README on bare systems (ONLY=name)
	@scripts/install-packages $(RELEASE_PACKAGES)
	$(MAKE) deb CLEAN=1
	cd Tests/Packaging && $(PYTEST) $(NAMED) --timeout=14400 --durations=5 release

check-soaks: root ## soak-calm and soak-alarms: no address changes its owner without need
	$(MAKE) soak-calm
	$(MAKE) soak-alarms

# Benchmarks measure the packaged program: users run it, and the last release was built in the same way.
BENCH := LBD_BINARY=$(CURDIR)/$(PACKAGED) LBD_PACKAGE=$(CURDIR)/$(DEB) $(RUN_MODULE)

packages-bench:
	@scripts/install-packages $(BENCH_PACKAGES)

bench: root packages-bench $(PACKAGED) ## figures beside a floor and the last release, into docs/bench.md (BENCH_SERVICES=1000: a smaller cold start; ONLY=idle, bgp, bypass, names or outlets)
	$(BENCH) Bench.commands.bench --docs docs $(ONLY:%=--%)

bench-failover: root packages-bench $(PACKAGED) ## what faults cost, beside the last release and keepalived, into docs/bench.md and docs/failover.svg (METALLB=DIR: also its controller and speaker; TRIALS=100; ONLY=requests, returns, outages, addresses or slow-card; needs micromamba)
	$(BENCH) Bench.commands.failover --docs docs $(ONLY:%=--%)

bench-api-server: root packages-bench $(PACKAGED) ## what faults cost the API servers' one address, beside keepalived (TRIALS=100)
	$(BENCH) Bench.commands.api_server

bench-migration: root packages-bench $(PACKAGED) ## the gaps of a migration from MetalLB, beside the last release (TRIALS=5)
	$(BENCH) Bench.commands.migration

soak-alarms: root packages-bench $(PACKAGED) ## half an hour of a busy machine and a lossy network: nobody takes an address over falsely (MINUTES=30)
	$(BENCH) Bench.commands.alarms

soak-calm: optimized-tests ## 24 simulated hours of a lossy network: no address changes its owner (HOURS=24)
	SIM_MINUTES=$$(($(or $(HOURS),24) * 60 / 8)) LBD_TEST_SECONDS=$$((900 * $(or $(HOURS),24))) \
	  $(OPTIMIZED_TEST) --filter 'Simulation\.FailoverTests/nothingMovesWithoutReason'

clean: ## remove what was built here, and as root what builds and tests keep in /var/cache/lbd
	@scripts/clean
