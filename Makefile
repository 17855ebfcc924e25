GO ?= go
SEED ?= 1

# The targets compile with Go's default flags, so they share their compiled packages with each other
# and with a plain go run or go test. Only the race detector needs a second set, and a C compiler.
# In GOFLAGS, -race also applies to the programs that tests build.
RACE = CGO_ENABLED=1 GOFLAGS="$(GOFLAGS) -race"
# Property tests draw the same cases in each run. SEED=0 draws new ones.
export RAPID_SEED = $(SEED)

# Marks in the source of a test choose its suites: see internal/testkit/suite.
# ARGS may hold directories and then flags of go test, as in: make test-race ARGS="./clusterkit -v"
SUITE = $(GO) run ./internal/testkit/suite
# Three packages at a time keep two processors busy, because some tests wait.
TESTFLAGS = $(ARGS) -p 3 -shuffle=on -timeout 20m
MEASURE = -v -p 1 -timeout 0

# The suites also cover the other modules in tools.work. With WORK and PACKAGES, so does any command.
WORK = GOWORK="$(CURDIR)/tools.work"
WORK_MODULES = $(filter . ./%,$(shell grep -v // tools.work))
PACKAGES = $(addsuffix /...,$(WORK_MODULES))

LINTER_VERSION = v2.15.0
LINTER = bin/golangci-lint-$(LINTER_VERSION)

.PHONY: help build test demo demo-queues cluster clean
help: ## list all targets
	@sed -n 's/^\([a-z-]*\):.*## /\1 /p' Makefile | while read -r target text; do printf '  make %-17s %s\n' "$$target" "$$text"; done

build: ## build kvnode, kvctl and loadtest into bin/
	$(GO) build -o bin/ ./cmd/kvnode ./cmd/kvctl ./loadtest

# The test command of the README. It leaves out the programs and the examples, whose tests would double
# the time, mostly by compiling. -count=1 turns off Go's cache of results, which does not notice
# a change in a program that a test builds.
test: ## run the short tests of the library, the engine and the store (three minutes on two cores)
	$(GO) test -short -vet=off ./clusterkit/... ./internal/engine/... ./kvstore/... -count=1

demo: build ## kill a node of a cluster under load, and check that no write is lost (half a minute)
	bin/loadtest demo

demo-queues: build ## run 10,000 jobs of Sidekiq while a primary is killed, here and on Redis, and count the lost ones (a few minutes)
	bin/loadtest demo-queues $(FLAGS)

cluster: build ## run a three-node cluster in the foreground
	bin/loadtest cluster

clean: ## remove bin/
	rm -rf bin

# What CI runs.

.PHONY: test-race test-long test-heavy test-repeats test-modules test-newest-go compile-newest-go compat faults-smoke compose-test typecheck linter lint check
test-race: ## run the short tests of all packages with the race detector (under seven minutes on two cores, more at first)
	@# The programs come first, or go test and the first test would both compile them.
	@$(RACE) $(GO) list -export ./cmd/... >/dev/null
	@$(RACE) $(SUITE) short $(TESTFLAGS) -short

test-long: ## run the tests that -short skips, with the race detector
	@$(SUITE) long $(TESTFLAGS) -race -parallel 3

test-heavy: ## run the tests that the race detector would make too slow
	@$(SUITE) heavy $(TESTFLAGS)

test-repeats: ## run with all their cases the tests that -short shortens
	@$(SUITE) repeats $(TESTFLAGS)

# These are modules of their own, so that importers do not download what they need. They are
# not in tools.work, because their libraries may need newer dependencies than the main module.
MODULES = examples/postgres internal/testkit/libraries
test-modules: ## test the PostgreSQL example, and hooks and storages that use real libraries; skipped without their servers
	@for module in $(MODULES); do $(RACE) $(GO) test -C $$module -vet=off -count 1 -shuffle=on ./... || exit 1; done
	@# The README's command tests the library without the race detector, but skips this nested module.
	@$(SUITE) short ./clusterkit/internal/gotrace/reference -short

# go.mod names the oldest Go, and this is the newest. Go downloads it through the module proxy.
# No other target shares these compiled packages, so they can do without the data for debuggers.
NEWEST_GO = go1.27.3
NEWEST = GOTOOLCHAIN=$(NEWEST_GO) GOFLAGS="$(GOFLAGS) -gcflags=all=-dwarf=false"
test-newest-go: ## run the short tests of all packages with the newest Go, without the race detector
	@$(NEWEST) $(GO) list -export ./cmd/... >/dev/null
	@$(NEWEST) $(SUITE) short $(TESTFLAGS) -short

compile-newest-go: ## compile every package and its tests with the newest Go
	@$(NEWEST) $(WORK) $(GO) list -export -test $(PACKAGES) >/dev/null

compat: ## check that the data and programs of every release work with this tree (needs the git history)
	@# With cold caches, the tests first compile every release.
	@$(SUITE) compat $(TESTFLAGS) -parallel 4 -timeout 30m

SMOKE = bin/loadtest faults --seed $(SEED) --rate 100 --think 150ms --max-unavailable 1m
faults-smoke: build ## inject every fault once, briefly, if this machine supports it (three minutes)
	$(SMOKE) --hold 1s --hold-max 2s --at-most 6m
	$(SMOKE) --hold 2s --hold-max 2s --target resp --faults kill:primary,pause:primary

compose-test: ## run docker compose up, kill a node, and run the load tester; skipped without Docker
	docker/compose_test.sh

typecheck: ## compile every package
	$(WORK) $(GO) build -ldflags=-w $(PACKAGES)

linter: $(LINTER) ## build golangci-lint into bin/

# Most of the program are linters that we do not use, so only the analyzers are optimized.
$(LINTER):
	GOBIN="$(CURDIR)/bin" $(GO) install -ldflags=-w -gcflags='all=-N -l -dwarf=false' \
		-gcflags=std=-dwarf=false -gcflags=golang.org/x/...=-dwarf=false -gcflags=honnef.co/...=-dwarf=false \
		github.com/golangci/golangci-lint/v2/cmd/golangci-lint@$(LINTER_VERSION)
	mv bin/golangci-lint $@

lint: $(LINTER) ## run the linters on the code that is new since release 1001d72, tests included
	@# With -race, they read the packages that make test-race has compiled.
	$(RACE) $(WORK) $(LINTER) run --new-from-rev 1001d72 $(PACKAGES)
	@# The suites turn off the vet of go test, which covers the older code too.
	$(RACE) $(WORK) $(LINTER) run --enable-only govet $(PACKAGES)
	for module in $(MODULES); do (cd $$module && $(RACE) "$(CURDIR)/$(LINTER)" run) || exit 1; done

check: ## run everything that must pass before a commit: format, tidy, vet, lint and test-race
	@test -z "$$(gofmt -l .)" || { gofmt -l .; echo "run gofmt on these files"; exit 1; }
	for module in $(WORK_MODULES) $(MODULES); do $(GO) mod tidy -C $$module -diff || exit 1; done
	$(WORK) $(GO) vet -tags compat $(PACKAGES)
	$(GO) vet -tags convict ./test/convict
	$(MAKE) lint test-race

# Longer searches for faults.

.PHONY: backlogs sim campaigns copier-campaigns db-campaigns combinations documented planted convict convict-virtual faults faults-long soak fuzz redis-suites
SEEDS ?= 100000
sim: ## run many random schedules of the control plane, replication and transactions (SEEDS=100000 SEED=1)
	$(SUITE) sim $(MEASURE) -seeds $(SEEDS) -seed $(SEED)

CAMPAIGNS ?= 5000
campaigns: ## run seeded campaigns of faults on virtual time (about a second each, CAMPAIGNS=5000 SEED=1)
	$(GO) test ./test/virtual -vet=off -count 1 -timeout 0 -seeds $(CAMPAIGNS) -seed $(SEED) $(ARGS)

COPIER_CAMPAIGNS ?= 500
copier-campaigns: ## run seeded campaigns of an application on CopyPartitions (half a second each, COPIER_CAMPAIGNS=500 SEED=1)
	$(SUITE) copier-campaigns -timeout 0 -seeds $(COPIER_CAMPAIGNS) -seed $(SEED)

DB_CAMPAIGNS ?= 500
db-campaigns: ## run seeded campaigns of an application on NewDB, and check their histories (DB_CAMPAIGNS=500 SEED=1)
	$(SUITE) db-campaigns -timeout 0 -seeds $(DB_CAMPAIGNS) -seed $(SEED)

PROGRAMS ?= 100000
combinations: ## compare random programs with Redis 7.0, and restore their backups (PROGRAMS=100000 SEED=1; needs redis-server)
	$(SUITE) combinations $(MEASURE) -programs $(PROGRAMS) -seed $(SEED)

TIMES ?= 10
backlogs: ## run job queues through large backlogs while a primary is killed, and bulk operations of libraries (TIMES=10; needs Debian's libraries)
	$(SUITE) backlogs $(ARGS) $(MEASURE) -all -times $(TIMES)

SETS ?= 10
documented: ## test the store from the documentation with every fault, SETS=10 times (fifteen minutes)
	$(SUITE) documented $(MEASURE) -race -count $(SETS)

planted: ## break one rule at a time, and record which check finds it and how soon (about 40 minutes)
	$(SUITE) planted ./clusterkit/internal/sim
	$(SUITE) planted ./clusterkit/internal/replication -v -timeout 1h
	$(SUITE) planted ./kvstore/internal/sim -timeout 30m -table PLANTED.md

convict: ## test stores that are known to be wrong, and record which check finds it (ten minutes)
	$(SUITE) convict ./test/convict -v -timeout 30m -table CONVICTED.md

convict-virtual: ## put one fault at a time into the store, and record which campaign finds it (20 minutes)
	$(SUITE) convict ./test/virtual -v -timeout 0 -table CONVICTED.md

FAULTS ?= all
TARGET ?= client
MAX_UNAVAILABLE ?= 7s
INJECT = bin/loadtest faults --target $(TARGET) --faults $(FAULTS) --seed $(SEED) --max-unavailable $(MAX_UNAVAILABLE) --html bin/faults.html --json bin/faults.json
# docs/reference/faults.md sums up the table of the default target.
FAULTS_TABLE = bin/faults-$(TARGET).md
faults: build ## inject every fault three times under load, with all checks (15 minutes, FAULTS=all TARGET=client)
	$(INJECT) --rounds 3 --table $(FAULTS_TABLE)

ROUNDS ?= 20
faults-long: build ## inject every fault many times (FAULTS=all ROUNDS=20 SEED=1 TARGET=client)
	$(INJECT) --rounds $(ROUNDS)

KILLS ?= 20
BUSY ?= 10m
soak: ## measure failovers, then check that a busy machine causes none (KILLS=20 BUSY=10m)
	$(SUITE) soak $(MEASURE) -kills $(KILLS) -busy $(BUSY)

FUZZTIME ?= 1m
fuzz: ## fuzz every decoder for FUZZTIME each
	@for file in $$(grep -rl '^func Fuzz' --include='*_test.go' .); do \
		for name in $$(sed -n 's/^func \(Fuzz[A-Za-z]*\).*/\1/p' $$file); do \
			$(GO) test -run '^$$' -fuzz "^$$name\$$" -fuzztime $(FUZZTIME) $$(dirname $$file) || exit 1; \
		done; \
	done

redis-suites: ## run test suites for Redis servers from SUITES=dir (one minute)
	test/redis_suites.sh $(SUITES)

# Measurements.

.PHONY: bench compare compare-release sweep failover-bench bulk-bench bulk-scale migration-bench copier-bench db-bench network-bench objects-bench watch-bench large-bench
bench: ## run the benchmarks
	$(WORK) $(GO) test -run '^$$' -bench . -benchmem $(PACKAGES)

compare: build ## compare the speed of clients, TLS, Valkey and etcd (a quarter of an hour, VALKEY=path of valkey-server, ETCD=path of etcd, FLAGS=more flags)
	bin/loadtest compare $(if $(VALKEY),--valkey "$(VALKEY)") $(if $(ETCD),--etcd "$(ETCD)") $(FLAGS)

# RELEASE and CANDIDATE each name a release, a git revision, or "." for the working tree.
CANDIDATE ?= .
BUILD_NODE = $(GO) run ./internal/testkit/release/buildnode
compare-release: ## compare the speed of this tree with a release or git revision (four minutes, RELEASE=0.4.0, CANDIDATE=another one instead of this tree, FLAGS=more flags)
	$(if $(RELEASE),,$(error RELEASE is missing: use a release or a git revision, like RELEASE=0.4.0))
	$(BUILD_NODE) "$(RELEASE)" bin/kvnode-baseline
	$(BUILD_NODE) "$(CANDIDATE)" bin/kvnode-candidate
	$(GO) build -o bin/ ./loadtest
	bin/loadtest compare-release --baseline bin/kvnode-baseline --kvnode bin/kvnode-candidate $(FLAGS)

sweep: build ## look for cliffs in throughput along value size, depth, clients and overload (a quarter of an hour, FLAGS=more flags; needs root)
	bin/loadtest sweep $(FLAGS)

failover-bench: ## measure how long writes stop after a kill -9, with the companion process and without it, and under transactions (KILLS=20)
	$(SUITE) failover-bench $(MEASURE) -figures -kills $(KILLS)

bulk-bench: ## compare moves, backups and restores with cp, TCP and Redis, and measure latency and freed space (20 minutes; needs root and Redis)
	$(SUITE) bulk-bench $(MEASURE) -figures $(ARGS)

bulk-scale: ## move data that exceed memory, from nearly full disks, and under a saturating load (20 minutes; needs root and Docker)
	$(SUITE) bulk-scale $(MEASURE) -figures $(ARGS)

HANDOVERS ?= 50
migration-bench: ## measure hand-overs, and the speed of copies within one process (five minutes, HANDOVERS=50)
	$(SUITE) migration-bench $(MEASURE) -figures -handovers $(HANDOVERS)
	for round in 1 2 3; do $(SUITE) copy-bench $(MEASURE) -benchtime 5x || exit 1; done

copier-bench: ## measure the library's copies on four kinds of storage, and what a plain hook costs (five minutes; needs Redis and PostgreSQL)
	$(GO) test -C internal/testkit/libraries -vet=off -count 1 -v -timeout 0 -figures | grep -v ' UTC \['

db-bench: ## compare the write throughput of NewDB and of Replicate (14 minutes; needs Redis and PostgreSQL)
	$(GO) test -C internal/testkit/libraries -vet=off -count 1 -v -timeout 0 -write-figures | grep -v ' UTC \['

network-bench: ## measure what bad links do to clusters in network namespaces (eight minutes; needs root)
	$(SUITE) network-bench $(MEASURE) -parallel 1 -figures

objects-bench: ## compare calls of objects with SETs, and the memory for a million of each (ten minutes)
	$(SUITE) objects-bench $(MEASURE) -figures

watch-bench: ## measure writes beside a thousand watches, and the delay of expiries among a million keys (three minutes)
	$(SUITE) watch-bench $(MEASURE) -figures

large-bench: ## measure large requests at two sizes, and the requests for other keys meanwhile (seven minutes)
	$(SUITE) large-bench $(MEASURE) -figures

# Releases.

.PHONY: dist dist-test
dist: ## build archives, Debian packages and images for amd64 and arm64 into bin/dist
	packaging/dist.sh

dist-test: dist ## install the Debian package on a clean Debian with systemd (five minutes; needs root, Docker, debootstrap)
	packaging/deb_test.sh bin/dist/kvnode_*_$$(dpkg --print-architecture).deb
