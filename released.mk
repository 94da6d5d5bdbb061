# The targets of earlier releases, which scripts may still call. "make help" does not list them.
# internal/test/compat checks that no target of a release is missing.

RELEASED_TESTS := test-386 test-wasm test-browser test-docker test-kubernetes
RELEASED_BENCHMARKS := $(addprefix bench-,durable restart reshard simulator listing deletions recording closed earlier watchers)

.PHONY: $(RELEASED_TESTS) $(RELEASED_BENCHMARKS) race check-pages test-upgrade test-versions archtest vet judge-binaries

$(RELEASED_TESTS):
	./scripts/test-with $(@:test-%=%)

$(RELEASED_BENCHMARKS):
	@BASE=$(BASE) ./scripts/bench $(@:bench-%=%)

# Up to 0.3.0, "make bench" ran the Go benchmarks, and only they have these variables.
ifneq ($(origin BENCH) $(origin BENCHTIME),file file)
bench: WHAT := $(or $(WHAT),go)
endif

race:
	./scripts/test-with race

check-pages:
	./scripts/test-with pages

test-upgrade:
	./scripts/test-upgrade

test-versions:
	GO='$(GO_VERSIONS)' ./scripts/test-programs versions

archtest:
	go test ./internal/test/arch

# netsim/serve needs a real disk, and does not compile for WebAssembly.
vet: PORTABLE = $(filter-out %/netsim/serve,$(shell GOOS=$(1) GOARCH=wasm go list -e -find ./core/... ./netsim/... ./checker/... ./internal/kvsim/...))
vet:
	go vet ./...
	GOARCH=386 go vet ./...
	GOOS=js GOARCH=wasm go vet $(call PORTABLE,js)
	GOOS=wasip1 GOARCH=wasm go vet $(call PORTABLE,wasip1)

judge-binaries:
	./scripts/judge-binaries $(WHAT)

bin/wazero: go.mod
	go build -o $@ github.com/tetratelabs/wazero/cmd/wazero
	@touch $@
