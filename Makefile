# Targets need only Go and make, unless "make help" says otherwise; test-releases also needs curl and the full git history.
# Tools are built at pinned versions into bin/, which git ignores.

GOLANGCI_VERSION := v2.16.0
GOLANGCI_PACKAGE := github.com/golangci/golangci-lint/v2/cmd/golangci-lint@$(GOLANGCI_VERSION)
GOLANGCI := bin/golangci-lint-$(GOLANGCI_VERSION)
GORELEASER_VERSION := v2.17.0
GORELEASER := bin/goreleaser-$(GORELEASER_VERSION)

# Selects a part of test-with, test-shell, test-programs, test-found, test-releases or bench.
WHAT ?=
FUZZTIME ?= 30s
BENCH ?= .
BENCHTIME ?= 1s
# For demo, sweep, unreached and the digests of test-with: a range A..B of seeds. For test-programs: their number.
SEEDS ?=
# A release number or a commit to compare with.
BASE ?=
# The duration of hunt, soak and mutants.
MINUTES ?= 10
# The duration of soak-alerts. It outlasts the delay and range of every alert rule, except the one that waits for a day.
SOAK ?= 40m
# For test-beyond-memory and soak: the MiB of large values.
DATA_MIB ?=
# For bugs and mutants: the options of its command.
OPTIONS ?=
# For mutants: start with the lines that have changed since this commit.
SINCE ?=
# For mutants: measure the simulator alone, on the random sample of conditions with this number.
SAMPLE ?=
# For unreached: the scenario to sweep.
SCENARIO ?= swarm
# For scorecard: search for each bug in this many seeds of the swarm; empty means in the bug's own scenario.
BLIND ?=
# For scorecard: the planted bugs to search for; empty means all.
BUGS ?=

# The module in which the benchmarks depend on etcd and NATS.
PEERS := internal/tools/bench/peers

# Extra "go test" flags for "make test".
TESTFLAGS ?=
# The compiler is faster with less garbage collection. Add no setting that changes its output, so that make and a plain
# go command can use what the other has compiled.
export GOFLAGS := '-toolexec=/usr/bin/env GOGC=400' $(shell go env GOFLAGS)

.DEFAULT_GOAL := help
.PHONY: help demo test test-all check fmt lint lint-clients test-peers test-with test-releases test-shell test-programs test-found \
	test-beyond-memory kvnode-image simulate-image release images bench soak soak-alerts sweep seeds hunt bugs planted scorecard mutants unreached fuzz cover clean download-linter

help: ## list the targets
	@awk -F ':.*## ' '/^[a-z0-9-]+:.*## / {printf "  %-16s %s\n", $$1, $$2}' $(MAKEFILE_LIST)

demo: ## start a local cluster, tour its API, then run the simulator
	SEEDS=$(SEEDS) ./scripts/demo

test: ## run the quick tests; TIER=slow or TIER=long adds the more expensive ones
	go test -vet=off -p 4 $(TESTFLAGS) ./...

test-all: ## run the tests of all tiers, with many more random runs
	TIER=full go test $(if $(FRESH),-count=1) -timeout 30m -vet=off ./...
	TIER=full ./scripts/in-module $(PEERS) go test $(if $(FRESH),-count=1) -vet=off
	TIER=full ./scripts/test-with adapters

check: lint ## run the linter and the quick and slow tests; do this before a commit
	TIER=slow $(MAKE) test

fmt: $(GOLANGCI) ## format all Go files
	$(GOLANGCI) fmt

lint: $(GOLANGCI) ## run golangci-lint (installs it on first use)
	GOGC=200 $(GOLANGCI) run ./...
	for module in examples/adapters deploy/kubetest $(PEERS); do \
		GOGC=200 ./scripts/in-module $$module "$(CURDIR)/$(GOLANGCI)" run || exit; \
	done

lint-clients: ## lint and type-check the Python, TypeScript and JavaScript code (needs flake8, mypy, tsc and eslint)
	./scripts/lint-clients

test-peers: ## run the benchmarks briefly with etcd and NATS, which it compiles
	./scripts/in-module $(PEERS) go test -vet=off

test-with: ## run tests that need more than Go: WHAT=race, 386, wasm, digests, pages, clients, openapi, browser, docker, servers, kubernetes, alerts or histories
	./scripts/test-with $(WHAT)

test-releases: ## check compatibility with the last release: WHAT=names (Go API, flags, commands), upgrade (clusters of real processes) or clients (needs Python and Node); default: the first two
	$(if $(filter-out names upgrade clients,$(WHAT)),$(error WHAT is names, upgrade or clients))
	$(if $(filter names,$(or $(WHAT),names)),cd internal/test/compat && go test -count=1 -vet=off -timeout 30m)
	$(if $(filter upgrade,$(or $(WHAT),upgrade)),./scripts/test-upgrade)
	$(if $(filter clients,$(WHAT)),./scripts/test-released-clients)

test-shell: ## run the real kvnode and Go client in the simulator (needs the git history); WHAT=planted searches for planted bugs instead
	SHELL_TEST=1 $(if $(filter planted,$(WHAT)),STACK_PLANTED=1) go test -count=1 -vet=off -timeout 0 -v $(if $(filter planted,$(WHAT)),-run StackFindsPlanted) ./internal/test/shell

test-programs: ## run third-party programs in the simulator: WHAT=libraries, servers, queue or versions; default: all (half an hour)
	SEEDS=$(SEEDS) GO=$(GO) ./scripts/test-programs $(WHAT)

test-found: ## reproduce the bugs found in other projects (WHAT=NAME for one; power cuts need root)
	./scripts/test-found $(WHAT)

test-beyond-memory: kvnode-image ## store DATA_MIB=4096 in three containers of 256 MiB, through a restart and a replacement (needs Linux and Docker)
	KV_IMAGE=$(or $(KV_IMAGE),kv-img) go test -tags docker -count=1 -vet=off -timeout 0 -v -run '^TestBeyondMemory$$' ./internal/test/docker -data $(or $(DATA_MIB),4096)

# This is the last stage of the Dockerfile, on a binary from the local Go, so it needs no registry.
kvnode-image: ## build the node's container image with the local Go, as KV_IMAGE=kv-img (needs Docker)
	mkdir -p bin/kvnode-image/image/data bin/kvnode-image/image/doors
	CGO_ENABLED=0 GOOS=linux go build -trimpath -ldflags='-s -w' -o bin/kvnode-image/image/kvnode ./cmd/kvnode
	sed -n 's/--from=build //; /^FROM scratch/,$$p' Dockerfile >bin/kvnode-image/Dockerfile
	docker build -t $(or $(KV_IMAGE),kv-img) bin/kvnode-image

simulate-image: ## build the simulator's container image, for deploy/simulate.yaml (needs Docker)
	CGO_ENABLED=0 go build -trimpath -ldflags='-s -w' -o bin/image/simulate ./cmd/simulate
	docker build -t sequitur-simulate -f deploy/simulate.Dockerfile bin/image

release: $(GORELEASER) ## build archives, client packages and checksums into bin/release/ (needs git, setuptools, wheel and npm)
	./scripts/release "$(CURDIR)/$(GORELEASER)"

images: ## regenerate docs/images (needs Chromium and Graphviz)
	dot -Tsvg -o docs/images/architecture.svg docs/images/architecture.dot
	go test -count=1 -vet=off -v -run '^TestImages$$' ./internal/test/browser -shots "$(CURDIR)/docs/images"

bench: ## print the benchmark table (25 minutes); WHAT=help lists the other benchmarks
	@BENCH='$(BENCH)' BENCHTIME=$(BENCHTIME) BASE=$(BASE) ./scripts/bench $(WHAT)

soak: ## run a real cluster under load and faults for MINUTES=10, after an upgrade from BASE if it is set (needs Linux)
	go run ./internal/tools/bench soak $(if $(MINUTES),-for $(MINUTES)m) $(if $(BASE),-base $(BASE)) $(if $(DATA_MIB),-data $(DATA_MIB))

soak-alerts: ## run a healthy cluster under load for SOAK=40m, and check that no alert fires (needs Linux and promtool)
	@[ "$$(go env GOOS)" = linux ] || { echo "soak-alerts: the test runs only on Linux" >&2; exit 1; }
	go test -count=1 -vet=off -timeout 0 -v -run '^TestHealthySoak$$' ./cmd/kvnode -soak $(SOAK)

sweep: ## simulate fresh seeds, or SEEDS=A..B
	go run ./cmd/simulate $(if $(SEEDS),sweep --seeds $(SEEDS))

seeds: ## simulate a fixed set of seeds of every scenario
	./scripts/seeds

hunt: ## search for bugs with fresh seeds for MINUTES=10, and save the capsules of failures in found/
	./scripts/hunt $(MINUTES)

bugs: ## measure how fast the default search finds published bugs of other protocols (two minutes); OPTIONS=-h lists options
	go run ./netsim/internal/bugs/report $(OPTIONS)

planted: ## check that each planted bug is still detected by its capsule, script or test
	go test -count=1 -vet=off -timeout 30m ./cmd/simulate/planted -all

scorecard: ## measure how fast sweeps find the planted bugs (ten minutes; options: cmd/simulate/planted/testdata/README.md)
	go run ./internal/tools/scorecard $(if $(WRITE),-write) $(if $(ROWS),-rows) $(if $(BLIND),-blind $(BLIND)) $(if $(BASE),-base $(BASE)) $(BUGS)

SAMPLE_FLAGS = -conditions -sample $(SAMPLE) -count 60 -seconds 60 -for 24h -tests=false -record found/mutants-sample-$(SAMPLE).tsv

mutants: ## run mutation tests of the core for MINUTES=10, or on SAMPLE=N, and list the survivors; resumes the previous run
	go run ./internal/tools/mutants $(if $(SAMPLE),$(SAMPLE_FLAGS),-for $(MINUTES)m) $(if $(SINCE),-since $(SINCE)) $(OPTIONS)

unreached: ## list the statements of the core that SEEDS=1..3000 of SCENARIO=swarm do not reach
	go run ./internal/tools/unreached --scenario $(SCENARIO) --seeds $(or $(SEEDS),1..3000) --capsules found

fuzz: ## run every fuzz target for FUZZTIME=30s
	./scripts/fuzz $(FUZZTIME)

cover: ## write a test coverage report to cover.html
	TIER=$(or $(TIER),long) go test -timeout 40m -coverpkg=./... -coverprofile=cover.out ./...
	go tool cover -html=cover.out -o cover.html
	go tool cover -func=cover.out | tail -n 1

clean: ## remove generated files
	rm -rf bin cover.out cover.html soak.html found

# Most of its linters are not enabled, so optimizing them would only slow down the build.
$(GOLANGCI):
	GOBIN="$(CURDIR)/bin" go install -ldflags='-s -w' -gcflags='github.com/...=-N -l -dwarf=false' \
		-gcflags='honnef.co/...=-l -dwarf=false' \
		$(GOLANGCI_PACKAGE)
	mv bin/golangci-lint $@

# With -n, the go command fetches the modules, and only prints what it would compile.
download-linter:
	go install -n $(GOLANGCI_PACKAGE) 2>/dev/null

# Likewise, the release uses little of GoReleaser.
$(GORELEASER):
	GOBIN="$(CURDIR)/bin" go install -ldflags='-s -w' -gcflags='all=-N -l -dwarf=false' -gcflags='std=-dwarf=false' \
		github.com/goreleaser/goreleaser/v2@$(GORELEASER_VERSION)
	mv bin/goreleaser $@
