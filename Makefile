GO ?= go
GOLANGCI_LINT = $(GO) run -race=false github.com/golangci/golangci-lint/v2/cmd/golangci-lint@v2.15.0
TESTFLAGS ?= -race -shuffle=on -timeout 15m

.PHONY: help build demo cluster test test-long test-without-race test-repeats compat schedules documented planted convict faults faults-long faults-smoke compose-test redis-suites dist dist-test lint check bench compare sim soak failover-bench migration-bench objects-bench watch-bench fuzz clean

help: ## list all targets
	@awk -F ':.*## ' '/^[a-z-]+:.*## / { printf "  make %-16s %s\n", $$1, $$2 }' $(MAKEFILE_LIST)

build: ## build kvnode, kvctl and loadtest into bin/
	CGO_ENABLED=0 $(GO) build -o bin/ ./cmd/kvnode ./cmd/kvctl ./loadtest

demo: build ## kill a node of a cluster under load, and check that no write is lost (half a minute)
	bin/loadtest demo

cluster: build ## run a three-node cluster in the foreground
	bin/loadtest cluster

test: ## run the most important tests with the race detector (about eight minutes on two cores, more at first)
	@# GOFLAGS also applies to the kvnode binaries that tests build. -p 4 is more
	@# than the processors, because many tests only wait for elections and leases.
	@# The programs are built first, or go test and the first test would both compile them.
	@export GOFLAGS="$(GOFLAGS) -race" && $(GO) build ./cmd/... && $(GO) test -short -p 4 -shuffle=on -json ./... | $(GO) run ./internal/testkit/testreport

# The tests that -short skips or shortens, and their packages.
SLOW = short\.Skip|short\.Heavy|testing\.Short|rapid\.Check
SLOW_TESTS = $(shell awk '/^func / { split($$2, name, /[^A-Za-z0-9]/) } /$(SLOW)/ { print name[1] }' $$(find . -name '*_test.go') | sort -u | paste -sd '|')
SLOW_PACKAGES = $(shell grep -rlE '$(SLOW)' --include='*_test.go' . | xargs -n 1 dirname | sort -u)
# These begin first, so that they do not run alone at the end.
LONGEST_PACKAGES = ./kvstore/internal/core/replica ./clusterkit
# The race detector makes these ten times as slow, and crashed once while they ran.
WITHOUT_RACE := TestMovesSurviveKillsAtEveryStep|TestAddressesChangeInAnyOrder|TestNodesBeyondFiveReplaceLostVoters
# These move hundreds of megabytes.
WITHOUT_RACE := $(WITHOUT_RACE)|TestDeletionsFreeAFullDisk|TestNothingIsReclaimedWithoutSpace|TestSpaceComesBackFrom|TestSpaceOfDroppedDataComesBack
WITHOUT_RACE := $(WITHOUT_RACE)|TestCompactionThatCannotCreateTablesLosesNothing|TestLoadsResumeAfterACrashAtAnyStep
WITHOUT_RACE_PACKAGES = $(shell grep -rlE '^func .*($(WITHOUT_RACE))' --include='*_test.go' . | xargs -n 1 dirname | sort -u)
# These only repeat with more cases what make test runs. CI has no time for that.
REPEATS := TestStoreAgainstModel|TestDocumentedStoreLosesNothing|TestNothingIsLostOrExecutedTwice|GetsItsVerdict|TestRecordsOfAnySize
REPEATS := $(REPEATS)|TestWhilePrimaryNeverTwiceAtOnce|TestLongListsAreRefusedInLittleMemory|TestPrimaryKilled
# In these the race detector would only slow down the client that fills the nodes, which are other processes.
E2E_WITHOUT_RACE = TestFullNodeIsDrained|TestFailedTable|TestFileFaults|InTheMiddleOfACopy|TestOldDataLeaveTheDisk|TestTargetDiskFull
test-long: ## run the tests that make test skips or shortens; CI runs both (twenty minutes)
	@$(GO) test $(TESTFLAGS) -json -p 4 -run '^($(SLOW_TESTS))$$' -skip '$(WITHOUT_RACE)|$(REPEATS)' $(LONGEST_PACKAGES) $(filter-out $(LONGEST_PACKAGES) ./loadtest/internal/e2e,$(SLOW_PACKAGES)) | $(GO) run ./internal/testkit/testreport
	@$(GO) test $(TESTFLAGS) -json -parallel 3 -run '^($(SLOW_TESTS))$$' -skip '$(E2E_WITHOUT_RACE)|$(REPEATS)' ./loadtest/internal/e2e | $(GO) run ./internal/testkit/testreport
	@$(GO) test -shuffle=on -json -parallel 2 -run '$(E2E_WITHOUT_RACE)' ./loadtest/internal/e2e | $(GO) run ./internal/testkit/testreport
	@# The faults mostly wait, so the other tests run beside them.
	$(MAKE) -j 2 faults-smoke test-without-race

test-without-race: build
	$(GO) test -shuffle=on -p 3 -run '$(WITHOUT_RACE)' $(WITHOUT_RACE_PACKAGES)
	$(MAKE) -j 1 schedules compose-test

test-repeats: ## run with more cases the tests that make test shortens most; CI does not
	$(GO) test -shuffle=on -p 3 -run '$(REPEATS)' $$(grep -rlE '^func .*($(REPEATS))' --include='*_test.go' . | xargs -n 1 dirname | sort -u)

COMPAT_PACKAGES = $(shell grep -rl '^func TestCompat' --include='*_test.go' . | xargs -n 1 dirname | sort -u)
compat: ## check that the data and programs of every release work with this tree (about eight minutes on two cores, more at first; needs the git history)
	$(GO) test -tags compat -count=1 -shuffle=on -timeout 20m -p 4 -parallel 4 -run '^TestCompat' $(COMPAT_PACKAGES)

schedules: ## simulate a thousand random schedules of the replication protocol, and 200 of transactions
	$(GO) test ./kvstore/internal/sim

SETS ?= 10
documented: ## test the store from the documentation with every fault, SETS=10 times (fifteen minutes)
	$(GO) test -race ./clusterkit/clustertest -run TestDocumentedStore -count $(SETS) -v -timeout 0

planted: ## break one rule at a time, and record which check finds it and how soon (about five minutes)
	$(GO) test -tags planted ./clusterkit -run Planted
	$(GO) test -tags planted ./kvstore/internal/sim -run Planted -timeout 30m -table PLANTED.md

convict: ## test stores that are known to be wrong, and record which check finds it (five minutes)
	$(GO) test -tags convict ./loadtest/internal/convict -v -timeout 30m -table ../../CONVICTED.md

FAULTS ?= all
MAX_UNAVAILABLE ?= 5s
TARGET ?= client
# The documentation shows the table of the default target.
FAULTS_TABLE = $(if $(filter client,$(TARGET)),docs/internals/faults.md,bin/faults-$(TARGET).md)
faults: build ## inject every fault three times under load, with all checks (ten minutes, FAULTS=all TARGET=client)
	bin/loadtest faults --target $(TARGET) --faults $(FAULTS) --rounds 3 --seed $(SEED) --max-unavailable $(MAX_UNAVAILABLE) --html bin/faults.html --json bin/faults.json --table $(FAULTS_TABLE)

ROUNDS ?= 20
faults-long: build ## inject every fault many times (FAULTS=all ROUNDS=20 SEED=1 TARGET=client)
	bin/loadtest faults --target $(TARGET) --faults $(FAULTS) --rounds $(ROUNDS) --seed $(SEED) --max-unavailable $(MAX_UNAVAILABLE) --html bin/faults.html --json bin/faults.json

faults-smoke: build ## inject every fault once, briefly, if this machine supports it (three minutes)
	bin/loadtest faults --hold 1s --hold-max 2s --seed $(SEED) --at-most 3m --max-unavailable 1m
	bin/loadtest faults --target resp --faults kill:primary,pause:primary --hold 2s --hold-max 2s --seed $(SEED) --max-unavailable 1m

compose-test: ## run docker compose up, kill a node, and run the load tester; skipped without Docker
	docker/compose_test.sh

redis-suites: ## run test suites for Redis servers from SUITES=dir (one minute)
	loadtest/redis_suites.sh $(SUITES)

dist: ## build archives, Debian packages and images for amd64 and arm64 into bin/dist
	packaging/dist.sh

dist-test: dist ## install the Debian package on a clean Debian with systemd (five minutes; needs root, Docker, debootstrap)
	packaging/deb_test.sh bin/dist/kvnode_*_$$(dpkg --print-architecture).deb

lint: ## run the linters on the code that is new since release 1001d72, tests included
	$(GOLANGCI_LINT) run --new-from-rev 1001d72

check: ## run everything that must pass before a commit: format, tidy, vet, lint and test
	@test -z "$$(gofmt -l .)" || { gofmt -l .; echo "run gofmt on these files"; exit 1; }
	$(GO) mod tidy -diff
	$(GO) vet -tags compat ./... && $(GO) vet -tags convict ./loadtest/internal/convict
	$(MAKE) lint test

bench: ## run the benchmarks
	$(GO) test -run '^$$' -bench . -benchmem ./...

compare: build ## compare the speed of clients, TLS, Valkey and etcd (ten minutes, VALKEY=path of valkey-server, ETCD=path of etcd, FLAGS=more flags)
	bin/loadtest compare $(if $(VALKEY),--valkey "$(VALKEY)") $(if $(ETCD),--etcd "$(ETCD)") $(FLAGS)

SEEDS ?= 100000
SEED ?= 1
sim: ## run many random schedules of the control plane, replication and transactions (SEEDS=100000 SEED=1)
	$(GO) test ./clusterkit -run TestSchedules -v -timeout 0 -seeds $(SEEDS) -seed $(SEED)
	$(GO) test ./kvstore/internal/sim -run TestSchedules -count=1 -v -timeout 0 -seeds $(SEEDS) -seed $(SEED)

KILLS ?= 20
BUSY ?= 10m
soak: ## measure failovers, then check that a busy machine causes none (KILLS=20 BUSY=10m)
	$(GO) test ./loadtest/internal/e2e -run 'TestPrimaryKilled|TestNoFalseFailover' -v -timeout 0 -kills $(KILLS) -busy $(BUSY)

failover-bench: ## measure how long writes stop after a kill -9, with the companion process and without it, and under transactions (KILLS=20)
	$(GO) test ./loadtest/internal/e2e -run 'TestFailoverGap|TestCoordinatorGap' -v -timeout 0 -figures -kills $(KILLS)

HANDOVERS ?= 50
migration-bench: ## measure hand-overs, the latency during copies, and the speed of copies (seven minutes, HANDOVERS=50)
	$(GO) test ./loadtest/internal/e2e -run 'TestHandOvers|TestForegroundDuringCopies' -v -timeout 0 -figures -handovers $(HANDOVERS)
	@for round in 1 2 3; do \
		$(GO) test ./kvstore/internal/disk/storage -run '^$$' -bench 'BadgerAlone' -benchtime 5x && \
		$(GO) test ./kvstore/internal/core/replica -run '^$$' -bench 'Copy$$' -benchtime 5x || exit 1; \
	done

objects-bench: ## compare calls of objects with SETs, and the memory for a million of each (ten minutes)
	$(GO) test ./loadtest/internal/e2e -run TestObjectFigures -v -timeout 0 -figures

watch-bench: ## measure writes beside a thousand watches, and the delay of expiries among a million keys (three minutes)
	$(GO) test ./loadtest/internal/e2e -run 'TestWatchFigures|TestExpiryFigures' -v -timeout 0 -figures

FUZZTIME ?= 1m
fuzz: ## fuzz every decoder for FUZZTIME each
	@for target in $$(grep -rl '^func Fuzz' --include='*_test.go' .); do \
		for name in $$(sed -n 's/^func \(Fuzz[A-Za-z]*\).*/\1/p' $$target); do \
			$(GO) test -run '^$$' -fuzz "^$$name\$$" -fuzztime $(FUZZTIME) $$(dirname $$target) || exit 1; \
		done; \
	done

clean: ## remove bin/
	rm -rf bin
