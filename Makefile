# Everything needs only Go and make; test-wasm needs Node as well, race a C
# compiler, test-docker a Docker engine, test-386 QEMU on some machines. Tools are
# built at pinned versions into bin/, which git ignores.

GOLANGCI_VERSION := v2.15.0
GOLANGCI := bin/golangci-lint-$(GOLANGCI_VERSION)

# Packages that also compile for WebAssembly.
PORTABLE := ./core/... ./netsim/... ./checker/... ./internal/kvsim/...

# What could differ between platforms: encodings, arithmetic, the simulator. The
# digests of runs cover the rest of the portable code, down to each message.
ENCODINGS := ./core/causal ./core/codec ./core/heap ./core/hlc ./core/shard ./core/token ./core/wire \
	./netsim ./netsim/example/... ./netsim/explore ./netsim/lab/... ./netsim/netsimtest
DIGESTS := ./core/consensus ./internal/kvsim

# Packages with goroutines. All others run in one, and archtest sees to that.
CONCURRENT := ./client/... ./httpnode/... ./netsim/lab ./netsim/netsimtest

FUZZTIME ?= 30s
BENCH ?= .
BENCHTIME ?= 1s
# A range A..B of seeds; empty means fresh ones.
SEEDS ?=
# A commit that the simulator is compared with.
BASE ?=
# How long a hunt is.
MINUTES ?= 10
# Mutants of lines that have changed since this commit come first.
SINCE ?=
# The planted bugs of the scorecard; empty means all.
BUGS ?=

# More flags of "make test".
TESTFLAGS ?=
# So that all targets share what is compiled. The programs need no C.
export CGO_ENABLED ?= 0

.DEFAULT_GOAL := help
.PHONY: help demo test test-all check fmt lint race test-386 test-wasm test-shell check-pages test-browser test-upgrade test-released test-docker test-kubernetes simulate-image bench bench-durable bench-restart bench-reshard bench-simulator bench-listing bench-deletions bench-recording bench-closed bench-earlier bench-watchers soak test-programs test-found test-versions sweep seeds hunt planted scorecard mutants fuzz cover clean

help: ## list the targets
	@awk -F ':.*## ' '/^[a-z0-9-]+:.*## / {printf "  %-16s %s\n", $$1, $$2}' $(MAKEFILE_LIST)

demo: ## start a store on this machine, use it, print its real answers
	SEEDS=$(SEEDS) ./scripts/demo

test: ## run the tests, without those that take long (a minute or so)
	go test -short -vet=off -p 3 $(TESTFLAGS) ./...

test-all: ## run all tests, with many more random runs (about four minutes)
	go test -timeout 30m -vet=off ./...

check: lint test ## what to run before a commit

fmt: $(GOLANGCI) ## format all Go files
	$(GOLANGCI) fmt

lint: $(GOLANGCI) ## run golangci-lint (installs it at first)
	GOGC=800 $(GOLANGCI) run

race: export CGO_ENABLED = 1
race: export CGO_CFLAGS = -O0 -g0
race: ## run the tests of all that has goroutines under the race detector
	go test -race -short -vet=off $(CONCURRENT)
	go test -race -short -vet=off -run 'TestStore$$|TestRestartsInTurns' ./cmd/kvnode
	go test -race -short -vet=off -run Workers ./internal/kvsim

test-386: ## run what could differ on a 32-bit platform (needs QEMU 10 where the kernel runs no 32-bit programs)
	./scripts/test-386 $(ENCODINGS) ./checker ./httpnode/backup
	RUN='Digests$$' ./scripts/test-386 $(DIGESTS)

test-wasm: ## run what could differ as WebAssembly, in Node
	./scripts/test-wasm $(ENCODINGS)
	RUN='Digests$$' ./scripts/test-wasm $(DIGESTS)
	GOOS=js GOARCH=wasm go list -trimpath -export $(PORTABLE) >/dev/null # they compile; nothing is linked

test-upgrade: ## let nodes of the releases and of this tree form one store
	./scripts/test-upgrade

test-released: ## compare exported names, commands and flags with those of each release
	cd internal/released && go test -count=1

check-pages: ## check the types of the programs in pages
	./scripts/check-pages

test-browser: ## open pages in Chromium, also behind nginx, Apache and haproxy
	go test -count=1 -parallel 4 ./internal/browsertest $(if $(TABS),-tabs $(TABS))

test-docker: ## build the image, test real containers (about three minutes)
	go test -tags docker -count=1 -timeout 10m -v ./internal/dockertest

test-shell: ## crash kvnode, with Pebble in it, at any write, in the simulator (NETSIM_FOR=1h for fresh seeds)
	SHELL_TEST=1 go test -count=1 -timeout 0 -v ./internal/shelltest

# The oldest version that go.mod allows, and the newest.
GO_VERSIONS := go1.26.0 go1.27.5

test-versions: ## run ordinary programs in the simulator, compiled with the oldest and the newest Go, or with GO=go1.27.5
	for go in $(or $(GO),$(GO_VERSIONS)); do go test -count=1 -exec "env GOTOOLCHAIN=$$go" -run 'TestProcess|TestInstalledGo|TestOtherGo' ./netsim/program ./netsim/program/compile || exit 1; done

test-programs: ## databases, NATS, etcd and other libraries in the simulator, most with losses of power (about eight minutes)
	cd netsim/program/example/nats && go test -count=1 -v
	cd netsim/program/example/databases && go test -count=1 -v
	cd netsim/program/example/sqlite && go test -count=1 -v
	cd netsim/program/example/etcd && go test -count=1 -v
	cd netsim/program/example/gossip && go test -count=1 -v
	cd netsim/program/example/libraries && go test -count=1 -v

test-found: ## what the simulator has found in the code of others: replay each failure, and try the change that mends it (some minutes)
	cd netsim/program/found && go test -vet=off -count=1 -p 1 ./... -found.seeds=$(or $(SEEDS),3)

test-kubernetes: ## decode the manifest in deploy/ strictly into the types of the Kubernetes API
	cd deploy/kubetest && go test ./...

simulate-image: ## build the image of the simulator, for deploy/simulate.yaml
	CGO_ENABLED=0 go build -trimpath -ldflags='-s -w' -o bin/image/simulate ./cmd/simulate
	docker build -t sequitur-simulate -f deploy/simulate.Dockerfile bin/image

bench: ## run benchmarks (BENCH=regexp BENCHTIME=1s), then compare a store with the ceiling
	go test -run '^$$' -bench '$(BENCH)' -benchtime $(BENCHTIME) -benchmem ./...
	go run ./internal/loadtest

bench-durable: ## writes on disk beside etcd and Redis, where installed, and reads beside them (about a minute)
	go run ./internal/loadtest durable

bench-restart: ## how soon a node with a million keys serves again; its backup and restore (about a minute)
	go run ./internal/loadtest restart

bench-reshard: ## what clients notice of a reshard of a million keys (about three minutes)
	go run ./internal/loadtest reshard

bench-simulator: ## seeds a second of the simulator, on one core, beside BASE=commit if that is given (about a minute)
	go run ./internal/simbench $(if $(BASE),-base $(BASE))

bench-listing: ## what reads notice while a million keys are listed (about four minutes)
	go run ./internal/loadtest listing

bench-deletions: ## how soon a million deleted keys are forgotten (about two minutes)
	go run ./internal/loadtest deletions

bench-recording: ## what it costs that nodes record themselves, and how fast that is replayed (about two minutes)
	go run ./internal/loadtest recording

bench-closed: ## what it costs that a store is closed: TLS, secrets of peers and clients (about a minute)
	go run ./internal/loadtest closed

bench-earlier: ## a store beside one of BASE=commit, the last release if that is not given (about a minute)
	go run ./internal/loadtest earlier $(if $(BASE),-base $(BASE))

bench-watchers: ## what others notice of 10,000 clients that watch keys (about a minute)
	go run ./internal/loadtest watchers

soak: ## use and disturb a store of processes for MINUTES=10, judge every answer, and draw how it was (soak.html)
	go run ./internal/loadtest soak $(if $(MINUTES),-for $(MINUTES)m)

sweep: ## simulate fresh seeds (or SEEDS=A..B)
	go run ./cmd/simulate $(if $(SEEDS),sweep --seeds $(SEEDS))

seeds: ## simulate the same seeds of every scenario each time
	./scripts/seeds

hunt: ## look for bugs with fresh seeds for MINUTES=10, and keep their capsules in found/
	./scripts/hunt $(MINUTES)

planted: ## plant every bug and replay what shows it
	go test -count=1 -timeout 30m ./cmd/simulate/planted -all

scorecard: ## plant bugs and look for them, about ten minutes (BUGS=… for some; WRITE=1 stores the capsules; BASE=commit compares the time)
	go run ./cmd/simulate/planted/scorecard $(if $(WRITE),-write) $(if $(BASE),-base $(BASE)) $(BUGS)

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
