GO ?= go
SEED ?= 1
# ARGS reaches the shell as it was typed. Otherwise make would swallow the $ of -run 'Open$'.
override ARGS := $(value ARGS)

# The targets compile with Go's default flags, so they share their compiled packages with each other
# and with a plain go run or go test. Only the race detector needs a second set, and a C compiler.
# In GOFLAGS, -race also applies to the programs that tests build.
RACE = CGO_ENABLED=1 GOFLAGS="$(GOFLAGS) -race"
# Property tests draw the same cases in each run. SEED=0 draws new ones.
export RAPID_SEED = $(SEED)

# Marks in the source of a test choose its suites: see internal/testkit/suite.
# ARGS may hold directories and flags of go test, as in: make test-race ARGS="./clusterkit -v"
RUN = $(GO) run ./internal/testkit/suite
# Three packages at a time keep two processors busy, because some tests wait.
TESTFLAGS = -p 3 -shuffle=on -timeout 20m $(ARGS)

# The suites also cover the other modules in tools.work. With WORK and PACKAGES, so does any command.
WORK = GOWORK="$(CURDIR)/tools.work"
WORK_MODULES = $(filter . ./%,$(shell grep -v // tools.work))
PACKAGES = $(addsuffix /...,$(WORK_MODULES))

.PHONY: help
help:
	@sed -n 's/^\([a-z-]*\):.*## /\1 /p' Makefile | while read -r target text; do printf 'make %-15s %s\n' "$$target" "$$text"; done

# Run the product.

.PHONY: build cluster demo demo-queues clean
build: ## build kvnode, kvctl and loadtest into bin/
	$(GO) build -o bin/ ./cmd/kvnode ./cmd/kvctl ./loadtest

cluster: build ## run a three-node cluster in the foreground
	bin/loadtest cluster

demo: build ## kill a node under load, and check that no write is lost
	bin/loadtest demo

demo-queues: build ## count the jobs that Sidekiq loses here and on Redis
	bin/loadtest demo-queues $(ARGS)

clean: ## remove bin/
	rm -rf bin

# Test it. CONTRIBUTING.md says which target suits which change.

.PHONY: test test-race test-long test-heavy test-repeats test-modules test-newest-go test-portable compat typecheck lint check
# The test command of the README. It leaves out the programs and the examples, whose tests would double
# the time, mostly by compiling. -count=1 turns off Go's cache of results, which does not notice
# a change in a program that a test builds.
test: ## short tests of the library, the engine and the store
	$(GO) test -short -vet=off ./clusterkit/... ./internal/engine/... ./kvstore/... -count=1

test-race: ## short tests of all packages, with the race detector
	@# The programs come first, or go test and the first test would both compile them.
	@$(RACE) $(GO) list -export ./cmd/... >/dev/null
	@$(RACE) $(RUN) short $(TESTFLAGS) -short

test-long: ## tests that -short skips, with the race detector
	@$(RUN) long $(TESTFLAGS) -race -parallel 3

test-heavy: ## tests that the race detector would make too slow
	@$(RUN) heavy $(TESTFLAGS)

test-repeats: ## all cases of the tests that -short shortens
	@$(RUN) repeats $(TESTFLAGS)

# These are modules of their own, so that importers do not download what they need. They are
# not in tools.work, because their libraries may need newer dependencies than the main module.
MODULES = examples/postgres internal/testkit/libraries
test-modules: ## tests with PostgreSQL and other real libraries
	@for module in $(MODULES); do $(RACE) $(GO) test -C $$module -vet=off -count 1 -shuffle=on ./... || exit 1; done
	@# The README's command tests the library without the race detector, but skips this nested module.
	@$(RUN) short ./clusterkit/internal/hooks/gotrace/reference -short

# go.mod names the oldest Go, and this is the newest. Go downloads it through the module proxy.
# No other target shares these compiled packages, so they can do without the data for debuggers.
NEWEST_GO = go1.27.3
NEWEST = GOTOOLCHAIN=$(NEWEST_GO) GOFLAGS="$(GOFLAGS) -gcflags=all=-dwarf=false"
test-newest-go: ## short tests of all packages, with the newest Go
	@$(NEWEST) $(WORK) $(GO) list -export $(PACKAGES) >/dev/null
	@$(NEWEST) $(RUN) short $(TESTFLAGS) -short

PORTABLE = $(GO) run ./internal/testkit/portable
OVERLAY = $(CURDIR)/bin/portable/overlay.json
test-portable: ## the code for other systems than Linux, such as macOS
	@$(WORK) $(PORTABLE) typecheck darwin/arm64 $(PACKAGES)
	@affected=$$($(PORTABLE) overlay "$(OVERLAY)") && \
		GOFLAGS="$(GOFLAGS) '-overlay=$(OVERLAY)'" $(RUN) short $$affected ./kvstore/internal/scenarios ./test/e2e $(TESTFLAGS) -short

compat: ## every release with this tree, or RELEASES=last
	@# With cold caches, the tests first compile every release.
	@$(RUN) compat $(TESTFLAGS) -parallel 4 -timeout 30m

typecheck:
	$(WORK) $(GO) build -ldflags=-w $(PACKAGES)

LINTER_VERSION = v2.15.0
LINTER = bin/golangci-lint-$(LINTER_VERSION)

# Most of the program are linters that we do not use, so only the analyzers are optimized.
$(LINTER):
	GOBIN="$(CURDIR)/bin" $(GO) install -ldflags=-w -gcflags='all=-N -l -dwarf=false' \
		-gcflags=std=-dwarf=false -gcflags=golang.org/x/...=-dwarf=false -gcflags=honnef.co/...=-dwarf=false \
		github.com/golangci/golangci-lint/v2/cmd/golangci-lint@$(LINTER_VERSION)
	mv bin/golangci-lint $@

lint: $(LINTER) ## run the linters on the code that is new since 0.1.0
	@# With -race, they read the packages that make test-race has compiled.
	$(RACE) $(WORK) $(LINTER) run --new-from-rev 1001d72 $(PACKAGES)
	@# The suites turn off the vet of go test, which covers the older code too.
	$(RACE) $(WORK) $(LINTER) run --enable-only govet $(PACKAGES)
	for module in $(MODULES); do (cd $$module && $(RACE) "$(CURDIR)/$(LINTER)" run) || exit 1; done

check: ## before a commit: format, tidy, vet, lint and test-race
	@test -z "$$(gofmt -l .)" || { gofmt -l .; echo "run gofmt on these files"; exit 1; }
	for module in $(WORK_MODULES) $(MODULES); do $(GO) mod tidy -C $$module -diff || exit 1; done
	$(WORK) $(GO) vet -tags compat,convict,bench $(PACKAGES)
	$(MAKE) lint test-race

# Search for faults, for longer than CI does. test/README.md describes the suites.

# chosen returns the variable PREFIX.SUITE. Its arguments are the prefix and the default suite.
chosen = $(or $($(1).$(or $(SUITE),$(2))),$(error SUITE is "$(SUITE)": use one of $(sort $(patsubst $(1).%,%,$(filter $(1).%,$(.VARIABLES))))))
SEARCH = -v -p 1 -timeout 0

campaigns.cluster = $(RUN) short ./test/virtual -timeout 0 -seeds $(or $(SEEDS),5000) -seed $(SEED)
campaigns.sim = $(RUN) sim $(SEARCH) -seeds $(or $(SEEDS),100000) -seed $(SEED)
campaigns.copier = $(RUN) copier-campaigns -timeout 0 -seeds $(or $(SEEDS),500) -seed $(SEED)
campaigns.db = $(RUN) db-campaigns -timeout 0 -seeds $(or $(SEEDS),500) -seed $(SEED)
campaigns.combinations = $(RUN) combinations $(SEARCH) -programs $(or $(SEEDS),100000) -seed $(SEED)
campaigns.documented = $(RUN) documented $(SEARCH) -race -count $(or $(SEEDS),10)
campaigns.backlogs = $(RUN) backlogs $(SEARCH) -all -times 10
campaigns.soak = $(RUN) soak $(SEARCH) -kills 20 -busy 10m
campaigns.upgrade = $(MAKE) build && $(GO) run ./internal/testkit/release/buildnode $(or $(RELEASE),last) bin/kvnode-baseline && \
	bin/loadtest faults --upgrade-from bin/kvnode-baseline --seed $(SEED) --faults kill,pause,partition,wipe,membership
campaigns.redis = test/redis_suites.sh

define planted.sim
$(RUN) planted ./clusterkit/internal/control/sim
$(RUN) planted ./clusterkit/internal/data/replication -v -timeout 1h
$(RUN) planted ./kvstore/internal/sim -timeout 30m -table PLANTED.md
endef
planted.virtual = $(RUN) convict ./test/virtual -v -timeout 0 -table CONVICTED.md
planted.processes = $(RUN) convict ./test/convict -v -timeout 30m -table CONVICTED.md

.PHONY: campaigns planted faults fuzz
campaigns: ## seeded faults (SUITE=cluster SEED=1 SEEDS=5000)
	$(if $(filter 0,$(SEEDS)),$(error SEEDS is 0: use at least 1))
	$(call chosen,campaigns,cluster) $(ARGS)

planted: ## check that the tests detect planted bugs (SUITE=sim)
	$(call chosen,planted,sim)

FAULTS ?= all
ROUNDS ?= 3
TARGET ?= client
MAX_UNAVAILABLE ?= 7s
# docs/reference/faults.md sums up the table of the default target.
faults: build ## inject faults into real nodes (FAULTS=all ROUNDS=3 SEED=1)
	bin/loadtest faults --target $(TARGET) --faults $(FAULTS) --rounds $(ROUNDS) --seed $(SEED) --max-unavailable $(MAX_UNAVAILABLE) \
		--html bin/faults.html --json bin/faults.json --table bin/faults-$(TARGET).md

FUZZTIME ?= 1m
fuzz: ## fuzz every decoder (FUZZTIME=1m)
	@for file in $$(grep -rl '^func Fuzz' --include='*_test.go' .); do \
		for name in $$(sed -n 's/^func \(Fuzz[A-Za-z]*\).*/\1/p' $$file); do \
			$(GO) test -run '^$$' -fuzz "^$$name\$$" -fuzztime $(FUZZTIME) $$(dirname $$file) || exit 1; \
		done; \
	done

# Measure it.

.PHONY: bench
bench: ## run the benchmark NAME=..., or list the names
	@test/bench/run $(NAME) $(ARGS)

# Release it.

.PHONY: dist dist-test
dist: ## build archives, Debian packages and images into bin/dist
	packaging/dist.sh

dist-test: dist ## install that package on a clean Debian (needs root)
	packaging/deb_test.sh bin/dist/kvnode_*_$$(dpkg --print-architecture).deb
