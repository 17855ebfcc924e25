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

# These settings only save time, mostly by avoiding page faults. Those take a quarter of the CPU
# time of a test whose nodes each allocate a memtable of Badger.
RUNTIME = GODEBUG=madvdontneed=0 GORACE="atexit_sleep_ms=0 clear_shadow_mmap_threshold=100000000 no_huge_pages_for_shadow=0"
# -count=1 turns off Go's cache of results, which does not notice a change in a program that a test builds.
TEST = $(RUNTIME) $(GO) test -count=1 -vet=off
# Three packages at a time keep two processors busy, because some tests wait.
SUITE_FLAGS = -p 3 -parallel 3 -shuffle=on -timeout 30m $(ARGS)

# The README's command tests the three layers. The programs, the examples and the tools are the rest.
LAYERS = ./clusterkit/... ./db/... ./engine/... ./kvstore/...
REST = $(filter-out $(shell $(GO) list $(LAYERS)),$(shell $(GO) list ./...))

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

.PHONY: test test-rest test-all test-race test-race-all test-modules test-portable compat lint tidy
test: ## short tests of the library, the engine and the store
	$(GO) test -short -vet=off $(LAYERS) -count=1

test-rest: ## short tests of all other packages, and the golden data
	@$(TEST) -short $(REST) $(SUITE_FLAGS)

test-all: ## all tests, short and long
	@$(TEST) ./... -skip '^TestCampaigns$$' $(SUITE_FLAGS)

# The tests of these packages run whole clusters in one process, so they reach most of the code.
CLUSTERS = ./clusterkit/internal/test/clusters ./kvstore ./test/virtual
test-race: ## short tests of whole clusters, with the race detector
	@$(RACE) $(TEST) -short $(CLUSTERS) $(SUITE_FLAGS)

# go.mod names the oldest Go, and this is the newest. Go downloads it through the module proxy.
NEWEST_GO = go1.27.3
# All packages take about an hour. PART, from 0 to 5, chooses a sixth of them.
part = $(if $(PART),$(shell $(GO) list $(1) | awk 'NR % 6 == $(PART)'),$(1))
test-race-all: export GOTOOLCHAIN = $(NEWEST_GO)
test-race-all: ## all packages, with the race detector and the newest Go
	@# The programs come first, or go test and the first test would both compile them.
	@$(RACE) $(GO) list -export ./cmd/... >/dev/null
	@$(RACE) $(TEST) $(call part,$(LAYERS)) $(SUITE_FLAGS)
	@$(RACE) $(TEST) -short $(call part,$(REST)) $(SUITE_FLAGS)

LINTER_VERSION = v2.15.0
LINTER = bin/golangci-lint-$(LINTER_VERSION)
# With less garbage collection, the linters need more memory but less time.
LINT = GOGC=300 "$(CURDIR)/$(LINTER)" run

# Most of the program are linters that we do not use, so only the analyzers are optimized.
$(LINTER):
	GOBIN="$(CURDIR)/bin" $(GO) install -ldflags=-w -gcflags='all=-N -l -dwarf=false' \
		-gcflags=std=-dwarf=false -gcflags=golang.org/x/...=-dwarf=false -gcflags=honnef.co/...=-dwarf=false \
		github.com/golangci/golangci-lint/v2/cmd/golangci-lint@$(LINTER_VERSION)
	mv bin/golangci-lint $@

lint: $(LINTER) ## run the linters on the code that is new since 0.1.0
	$(LINT) --new-from-rev 1001d72 ./...

# These are modules of their own, so that importers do not download what they need. Those in tools.work
# share the compiled packages of the main module. The libraries of the others may need newer dependencies.
TOOL_MODULES = ./clusterkit/internal/spawned/reference ./test/browser
OTHER_MODULES = ./examples/postgres ./test/libraries
WORK = GOWORK="$(CURDIR)/tools.work"
test-modules: $(LINTER) ## test and lint the nested modules: browser, PostgreSQL
	@$(WORK) $(TEST) $(TOOL_MODULES) $(SUITE_FLAGS)
	@$(WORK) $(LINT) $(TOOL_MODULES)
	@for module in $(OTHER_MODULES); do (cd $$module && $(RACE) $(TEST) ./... $(SUITE_FLAGS) && $(RACE) $(LINT)) || exit 1; done

PORTABLE = $(GO) run ./test/portable
OVERLAY = $(CURDIR)/bin/portable/overlay.json
# The tests that need Linux must be skipped here. test-rest runs them.
test-portable: export CLUSTERKIT_NO_SKIPS =
test-portable: ## the code for other systems than Linux, such as macOS
	@$(PORTABLE) typecheck darwin/arm64 ./...
	@affected=$$($(PORTABLE) overlay "$(OVERLAY)") && \
		GOFLAGS="$(GOFLAGS) '-overlay=$(OVERLAY)'" $(TEST) -short $$affected ./kvstore/internal/test/scenarios ./test/e2e $(SUITE_FLAGS)

compat: ## upgrades from the last release, node by node
	@$(TEST) -tags compat ./test/e2e -run '^TestCompat' $(SUITE_FLAGS)

tidy: ## check the format of all code, and each go.mod
	@test -z "$$(gofmt -l .)" || { gofmt -l .; echo "run gofmt on these files"; exit 1; }
	for module in . $(TOOL_MODULES) $(OTHER_MODULES); do $(GO) mod tidy -C $$module -diff || exit 1; done

# Search for faults, for longer than CI does. test/README.md describes the suites.

# chosen returns the variable PREFIX.SUITE. Its arguments are the prefix and the default suite.
chosen = $(or $($(1).$(or $(SUITE),$(2))),$(error SUITE is "$(SUITE)": use one of $(sort $(patsubst $(1).%,%,$(filter $(1).%,$(.VARIABLES))))))
SEARCH = $(TEST) -p 1 -timeout 0

campaigns.cluster = $(SEARCH) ./test/virtual -run '^TestCampaigns$$' -seeds $(or $(SEEDS),5000) -seed $(SEED)
campaigns.sim = $(SEARCH) ./clusterkit/internal/test/controlsim ./kvstore/internal/test/sim -v -run '^TestSchedules' -seeds $(or $(SEEDS),100000) -seed $(SEED)
campaigns.copier = $(SEARCH) ./db/copier -run TestCopiesSurviveRandomFaults -seeds $(or $(SEEDS),500) -seed $(SEED)
campaigns.db = $(SEARCH) ./db -run TestADBSurvivesRandomFaults -seeds $(or $(SEEDS),500) -seed $(SEED)
campaigns.combinations = $(SEARCH) ./kvstore/internal/test/conformance -v -run TestCombinationsAgainstRedis -programs $(or $(SEEDS),100000) -seed $(SEED)
campaigns.documented = $(RACE) $(SEARCH) ./clusterkit/clustertest -v -run '^TestDocumentedStore' -count $(or $(SEEDS),10)
campaigns.backlogs = $(SEARCH) ./test/backlogs -v -all -times 10
campaigns.soak = $(SEARCH) ./test/e2e -v -run 'TestPrimaryKilled|TestNoFalseFailover' -kills 20 -busy 10m
campaigns.upgrade = $(MAKE) build && $(GO) run ./test/kit/release/buildnode $(or $(RELEASE),last) bin/kvnode-baseline && \
	bin/loadtest faults --upgrade-from bin/kvnode-baseline --seed $(SEED) --faults kill,pause,partition,wipe,membership
campaigns.redis = test/redis_suites.sh

define planted.sim
$(SEARCH) -tags planted ./clusterkit/internal/test/controlsim -run TestPlanted
$(SEARCH) -tags planted ./db ./cmd/kvctl -v -run TestPlanted
$(SEARCH) -tags planted ./kvstore/internal/test/sim -run TestPlanted -table PLANTED.md
endef
planted.virtual = $(SEARCH) -tags convict ./test/virtual -v -run TestCampaignsConvict -table CONVICTED.md
define planted.processes
$(SEARCH) ./test/measure/check -v -run TestWrongStores
$(SEARCH) -tags convict ./test/convict -v -run TestConvict -table CONVICTED.md
endef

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
