# The two main commands are `make demo` and `make test`.
CARGO ?= cargo
.DEFAULT_GOAL := help
.PHONY: help demo demo-fault demo-heal test test-all test-core test-release test-image test-chart test-package build deb bench bench-scale bench-outages bench-interfaces bench-peer bench-compare compare-results fmt docs e2e long follower screenshots release

main_targets = demo demo-fault demo-heal test test-all test-core build deb fmt docs

help: ## list the commands
	@awk -F ':.*## ' -v names=' $(main_targets) ' '/^[a-z0-9-]+:.*## / { \
	    line = sprintf("  make %-13s %s\n", $$1, $$2); \
	    if (index(names, " " $$1 " ")) first = first line; else others = others line \
	  } END { printf "Main commands:\n%s\nOther commands:\n%s", first, others }' Makefile

demo: ## run a six-node cluster on this machine with exporter, Prometheus, Alertmanager and a printing pager
	@scripts/demo

demo-fault: ## inject a fault into the running demo: FAULT=kill-shard, split-brain, …; without FAULT: list them
	@scripts/demo-fault $(FAULT)

demo-heal: ## undo all faults in the running demo
	@scripts/demo-fault heal

test: ## run the fast tests of every crate, and one real cluster; installs only Redis
	@scripts/test

test-all: export OPTIMISED = yes
test-all: test ## also run the other tests and all linters; `scripts/setup list` shows what that installs
	@scripts/test all

test-core: ## test parsers, checks and metrics without servers; ONLY=WORD selects tests by their names
	@scripts/test core $(ONLY)

test-release: ## run the short forms of campaigns, managed services, fuzzing, soak and chaos, and the longest other tests
	@scripts/test release

target_dir = $(or $(CARGO_TARGET_DIR),target)
program = $(or $(PROGRAM),$(target_dir)/release/redis-cluster-exporter)

test-image: $(if $(PROGRAM),,build) ## run the image and the Compose file with podman, from a fault to a page; needs root or sudo
	@tests/installed/run image $(program)

test-chart: $(if $(PROGRAM),,build) ## run the chart under a real kubelet, and paste its commands; needs root or sudo
	@tests/installed/run chart $(program)

test-package: $(if $(PROGRAM),,build) ## upgrade, run and purge the Debian package under systemd; needs root or sudo
	@tests/installed/run package $(program)

build: ## build the release binary in target/release
	$(CARGO) build --locked --release

deb: $(if $(PROGRAM),,build) ## build a Debian package for this machine in dist/; PROGRAM=PATH packs one that is built already
	@scripts/setup deb
	@scripts/deb $(program) dist

release: ## build a release in dist/ for x86-64 and arm64: programs, Debian packages, images, Helm chart, checksums
	@scripts/release

bench: ## benchmark parsing, analysis, encoding and state files; then the whole program with a real cluster
	@scripts/setup
	$(CARGO) bench --locked --bench core
	$(CARGO) bench --locked --bench state
	$(CARGO) bench --locked --bench cost

bench-scale: bench-outages ## benchmark with simulated clusters: up to 1000 nodes, also in outages, and up to 300 clusters of 20
	$(CARGO) bench --locked --bench scale

bench-outages: $(if $(PROGRAM),,build) ## only the outages of bench-scale; ARGS=--help lists the options
	python3 -B benches/outages/outages.py $(program) $(ARGS)

bench-interfaces: $(if $(PROGRAM),,build) ## time the commands and the cluster dashboard next to their peers; ARGS=--help lists the options
	@scripts/setup
	python3 -B benches/outages/interfaces.py $(program) $(ARGS)

bench-peer: ## compare with redis_exporter on the same real clusters of 6, 30 and 100 nodes
	@scripts/setup
	CLUSTER_FORM_SECONDS=180 $(CARGO) bench --locked --bench peer

bench-compare: ## compare the instructions of a poll and a scrape in the commit OLD=main with the working tree, or with NEW
	@CARGO="$(CARGO)" scripts/compare-commits "$(or $(OLD),main)" "$(NEW)" $(ARGS)

compare-results: ## compare all results of the scenarios in the commit OLD=main with the working tree, or with NEW; ONLY=WORD selects tests
	@scripts/compare-results "$(or $(OLD),main)" "$(NEW)" $(ONLY)

fmt: ## format the code
	$(CARGO) fmt --all

# With `--workspace`, which `cargo run` lacks, the libraries get the features of the tests and are built only once.
docs: ## write the generated files, and then the golden files; check the diff before you commit it
	$(CARGO) build --locked --workspace --example generate
	$(target_dir)/debug/examples/generate
	UPDATE=1 $(CARGO) test --locked --workspace --features demo --test core --test interfaces -- --test-threads 1 _up_to_date

long: ## start a long run: RUN=campaign, soak, witness, fuzz, …; without RUN: list them
	@CARGO="$(CARGO)" scripts/long "$(RUN)" $(ARGS)

follower: ## test whether the printed steps repair real clusters without harm: SEED, RUNS, JOBS, ARGS; needs root or sudo
	@CARGO="$(CARGO)" scripts/long follower $(ARGS)

screenshots: ## update the screenshots of the status page in docs/images, with a real cluster and browser
	@scripts/setup
	SCREENSHOTS=1 $(CARGO) test --locked --test servers real_cluster::browser

e2e: ## run only the tests with real clusters
	@scripts/setup
	$(CARGO) test --locked --test servers real_cluster
