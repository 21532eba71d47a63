# The two main commands are `make demo` and `make test`.
CARGO ?= cargo
.DEFAULT_GOAL := help
.PHONY: help demo demo-fault demo-heal test test-all test-core test-release test-image test-chart test-package build deb bench bench-scale bench-outages bench-peer bench-compare fmt docs e2e maintenance repair scenarios campaign soak chaos kills managed witness follower incidents healthy-day queues fuzz screenshots release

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

program = $(or $(PROGRAM),$(or $(CARGO_TARGET_DIR),target)/release/redis-cluster-exporter)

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
	$(CARGO) bench --locked --bench repair

bench-scale: bench-outages ## benchmark with simulated clusters: up to 1000 nodes, also in outages, and up to 300 clusters of 20
	$(CARGO) bench --locked --bench scale

bench-outages: $(if $(PROGRAM),,build) ## only the outages of bench-scale; ARGS=--help lists the options
	python3 -B benches/outages/outages.py $(program) $(ARGS)

bench-peer: ## compare with redis_exporter on the same real clusters of 6, 30 and 100 nodes
	@scripts/setup
	CLUSTER_FORM_SECONDS=180 $(CARGO) bench --locked --bench peer

bench-compare: ## compare the instructions of a poll and a scrape in the commit OLD=main with the working tree, or with NEW
	@CARGO="$(CARGO)" scripts/compare-commits "$(or $(OLD),main)" "$(NEW)" $(ARGS)

fmt: ## format the code
	$(CARGO) fmt --all

docs: ## regenerate documents and golden files; check the diff before you commit it
	UPDATE=1 $(CARGO) test --locked --features demo --test core --test documents --test interfaces -- --test-threads 1 _up_to_date

scenarios: ## follow the steps of every situation, each on the server that it needs; ONLY=WORD,WORD selects some
	@$(if $(ONLY),CAMPAIGN_ONLY='$(ONLY)') scripts/test scenarios

campaign: scenarios ## test every fault, its notifications and every procedure on real clusters; ten minutes without a fault; needs root or sudo
	@scripts/setup
	CAMPAIGN=full $(CARGO) test --locked --test long_runs campaign -- --test-threads 1 --include-ignored --skip detection:: --skip advice::
	CAMPAIGN=full $(CARGO) test --locked --test long_runs paging_chain
	ulimit -n 4096 && CAMPAIGN=full $(CARGO) test --locked --release --test long_runs owner_pages -- --include-ignored --nocapture
	CARGO="$(CARGO)" scripts/witness follower --suite procedures regressions obstacles --every-server $(if $(SEED),--seed $(SEED)) $(if $(JOBS),--jobs $(JOBS))

soak: ## run for SOAK_MINUTES=60 with a real cluster, faults, scrapers and slow clients; look for leaks
	@scripts/setup
	SOAK_MINUTES=$${SOAK_MINUTES:-60} $(CARGO) test --locked --release --test long_runs soak_run

chaos: ## inject many faults at once for CHAOS_MINUTES=10; polls of a healthy cluster must not be affected
	@scripts/setup
	CHAOS_MINUTES=$${CHAOS_MINUTES:-10} $(CARGO) test --locked --test long_runs chaos_faults

kills: ## kill the exporter KILLS=200 times, mostly during a save; it must start again with its last complete state
	@scripts/setup
	KILLS=$${KILLS:-200} $(CARGO) test --locked --test long_runs exporter_kills -- --nocapture

managed: ## watch real clusters through proxies that answer like ElastiCache, Memorystore, Redis Enterprise and others
	@scripts/setup
	MANAGED=$${MANAGED:-full} $(CARGO) test --locked --test long_runs managed_services

run_arguments = $(if $(SEED),--seed $(SEED)) $(if $(RUNS)$(TRIALS),--runs $(or $(RUNS),$(TRIALS))) $(if $(JOBS),--jobs $(JOBS)) $(ARGS)

witness: ## test whether the exporter reports what hurts a real application: SEED, RUNS, JOBS, ARGS; needs root or sudo
	@CARGO="$(CARGO)" scripts/witness witness $(run_arguments)

follower: ## test whether the printed steps repair real clusters without harm: SEED, RUNS, JOBS, ARGS; needs root or sudo
	@CARGO="$(CARGO)" scripts/witness follower $(run_arguments)

incidents: ## test whether the records of incidents agree with what a real client saw: SEED, JOBS, ARGS; needs root or sudo
	@CARGO="$(CARGO)" scripts/witness incidents $(run_arguments)

healthy-day: ## test that a healthy day of MINUTES=40 is silent, on Redis and Valkey: SERVER, ARGS; needs root or sudo
	@CARGO="$(CARGO)" scripts/witness healthy_day $(if $(SERVER),--server $(SERVER)) $(if $(MINUTES),--minutes $(MINUTES)) $(ARGS)

fuzz: ## fuzz the parsers of replies and configuration files, each target for FUZZ_SECONDS=600
	@scripts/setup
	@scripts/fuzz

screenshots: ## update the screenshots of the status page in docs/images, with a real cluster and browser
	@scripts/setup
	SCREENSHOTS=1 $(CARGO) test --locked --test servers real_cluster::browser

e2e: ## run only the tests with real clusters
	@scripts/setup
	$(CARGO) test --locked --test servers real_cluster

maintenance: ## restart and rebalance real clusters by plan, and stop nodes that must not be stopped
	@scripts/setup
	MAINTENANCE=full $(CARGO) test --locked --test servers planned_restarts -- --include-ignored --test-threads 2

redis_6_2 = $(abspath $(or $(CARGO_TARGET_DIR),target)/redis-6.2)
get_redis_6_2 = [ -d $(redis_6_2) ] || micromamba create --yes --quiet --prefix $(redis_6_2) --channel conda-forge redis-server=6.2

repair: ## test each operation of `repair` with killed, frozen and black-holed nodes, on Redis 7.0, Redis 8.6 and Valkey 9; four on Redis 6.2
	@scripts/setup
	@scripts/servers get redis-7.0 redis-8.6 valkey-9
	for server in redis-7.0 redis-8.6 valkey-9; do \
	  RCE_SERVER=$$(scripts/servers path $$server) RCE_CLI=$$(scripts/servers path $$server cli) REPAIR=full \
	    $(CARGO) test --locked --test servers -- repair:: --test-threads 4 $$([ $$server != valkey-9 ] || echo --include-ignored wrong_port_for_clients) || exit; \
	done
	$(get_redis_6_2)
	RCE_SERVER=$(redis_6_2)/bin/redis-server RCE_CLI=$(redis_6_2)/bin/redis-cli $(CARGO) test --locked --test servers work_on_every_server

compare_queues = $(or $(CARGO_TARGET_DIR),target)/tools/bin/python -B tests/witness/queues.py $(program)

queues: $(if $(PROGRAM),,build) ## compare the metrics of watched keys with BullMQ, redis-py and redis_exporter, on Redis 6.2, Redis 8.6 and Valkey 9
	@scripts/setup
	@scripts/setup healthy-day
	$(get_redis_6_2)
	REDIS_SERVER=$(redis_6_2)/bin/redis-server REDIS_CLI=$(redis_6_2)/bin/redis-cli $(compare_queues)
	for server in redis-8.6 valkey-9; do \
	  REDIS_SERVER=$$(scripts/servers path $$server) REDIS_CLI=$$(scripts/servers path $$server cli) $(compare_queues) || exit; \
	done
