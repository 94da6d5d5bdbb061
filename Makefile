# Every target but test-with and lint-clients needs only Go and make; test-releases needs the whole git history.
# Tools are built at pinned versions into bin/, which git ignores.

GOLANGCI_VERSION := v2.15.0
GOLANGCI := bin/golangci-lint-$(GOLANGCI_VERSION)

# The part of test-with, test-programs, test-found, test-releases, judge-binaries or bench to run.
WHAT ?=
FUZZTIME ?= 30s
BENCH ?= .
BENCHTIME ?= 1s
# A range A..B of seeds; empty means fresh ones.
SEEDS ?=
# A release number or a commit to compare with.
BASE ?=
# The length of a hunt, a soak or a run of mutants.
MINUTES ?= 10
# Mutants of lines that have changed since this commit come first.
SINCE ?=
# The seeds of the swarm in which the scorecard looks for each bug; empty means its own scenario.
BLIND ?=
# The planted bugs of the scorecard; empty means all.
BUGS ?=

# More flags of "make test".
TESTFLAGS ?=
# So that all targets share what is compiled. The programs need no C.
export CGO_ENABLED ?= 0

.DEFAULT_GOAL := help
.PHONY: help demo test test-all check fmt lint lint-clients test-with test-releases test-shell test-programs test-found \
	simulate-image judge-binaries bench soak sweep seeds hunt planted scorecard mutants fuzz cover clean

help: ## list the targets
	@awk -F ':.*## ' '/^[a-z0-9-]+:.*## / {printf "  %-16s %s\n", $$1, $$2}' $(MAKEFILE_LIST)

demo: ## start a store on this machine, use it, print its real answers
	SEEDS=$(SEEDS) ./scripts/demo

test: ## run the quick tests
	./scripts/test quick $(TESTFLAGS)

test-all: ## run all tests, with many more random runs
	go test -timeout 30m -vet=off ./...

check: lint test ## what to run before a commit: lint, and the quick and slow tests
	./scripts/test slow

fmt: $(GOLANGCI) ## format all Go files
	$(GOLANGCI) fmt

lint: $(GOLANGCI) ## run golangci-lint (installs it at first)
	GOGC=800 $(GOLANGCI) run

lint-clients: ## lint and type-check the Python, TypeScript and JavaScript code (needs flake8, mypy, tsc and eslint)
	./scripts/lint-clients

test-with: ## run tests that need more than Go: WHAT=race, 386, wasm, pages, clients, browser, docker, servers, kubernetes or histories
	./scripts/test-with $(WHAT)

test-releases: ## compare this tree with each release: WHAT=names (exported names, flags) or upgrade (one store of both); default: both
	$(if $(filter-out names upgrade,$(WHAT)),$(error WHAT is names or upgrade))
	$(if $(filter names,$(or $(WHAT),names)),cd internal/test/compat && go test -count=1)
	$(if $(filter upgrade,$(or $(WHAT),upgrade)),./scripts/test-upgrade)

test-shell: ## crash kvnode, with Pebble in it, at any write, in the simulator (NETSIM_FOR=1h for fresh seeds)
	SHELL_TEST=1 go test -count=1 -timeout 0 -v ./internal/test/shell

test-programs: ## run other programs in the simulator: WHAT=libraries, servers, queue or versions; default: all (half an hour)
	SEEDS=$(SEEDS) GO=$(GO) ./scripts/test-programs $(WHAT)

test-found: ## reproduce the bugs found in other projects (WHAT=NAME for one; power cuts need root)
	./scripts/test-found $(WHAT)

simulate-image: ## build the image of the simulator, for deploy/simulate.yaml
	CGO_ENABLED=0 go build -trimpath -ldflags='-s -w' -o bin/image/simulate ./cmd/simulate
	docker build -t sequitur-simulate -f deploy/simulate.Dockerfile bin/image

judge-binaries: ## build static files of the program judge for a release, into bin/release/ (WHAT=linux/amd64 for one)
	./scripts/judge-binaries $(WHAT)

bench: ## print the table of speeds (seven minutes), or measure WHAT=go, ceiling, durable, restart, reshard, listing, deletions, recording, closed, watchers, earlier, simulator or checker
	@BENCH='$(BENCH)' BENCHTIME=$(BENCHTIME) BASE=$(BASE) ./scripts/bench $(WHAT)

soak: ## use and disturb a store of processes for MINUTES=10, judge every answer, and draw how it was (soak.html)
	go run ./internal/tools/bench soak $(if $(MINUTES),-for $(MINUTES)m)

sweep: ## simulate fresh seeds (or SEEDS=A..B)
	go run ./cmd/simulate $(if $(SEEDS),sweep --seeds $(SEEDS))

seeds: ## simulate the same seeds of every scenario each time
	./scripts/seeds

hunt: ## look for bugs with fresh seeds for MINUTES=10, and keep their capsules in found/
	./scripts/hunt $(MINUTES)

planted: ## plant every bug and replay what shows it
	go test -count=1 -timeout 30m ./cmd/simulate/planted -all

scorecard: ## plant bugs and look for them, about ten minutes (BUGS=… for some; WRITE=1 stores the capsules; ROWS=1 names the scenarios that alone find one; BASE=commit compares the time; BLIND=3000 looks in so many seeds of the swarm)
	go run ./cmd/simulate/planted/scorecard $(if $(WRITE),-write) $(if $(ROWS),-rows) $(if $(BLIND),-blind $(BLIND)) $(if $(BASE),-base $(BASE)) $(BUGS)

mutants: ## change the core by rule for MINUTES=10, and list the changes that nobody notices; goes on where it stopped
	go run ./cmd/simulate/planted/mutants -for $(MINUTES)m $(if $(SINCE),-since $(SINCE))

fuzz: ## run every fuzz target for FUZZTIME=30s
	./scripts/fuzz $(FUZZTIME)

cover: ## write cover.html: which lines the tests reach
	go test -coverpkg=./... -coverprofile=cover.out ./...
	go tool cover -html=cover.out -o cover.html
	go tool cover -func=cover.out | tail -n 1

clean: ## remove what these targets write
	rm -rf bin cover.out cover.html found

$(GOLANGCI):
	GOBIN="$(CURDIR)/bin" go install -ldflags='-s -w' github.com/golangci/golangci-lint/v2/cmd/golangci-lint@$(GOLANGCI_VERSION)
	mv bin/golangci-lint $@
