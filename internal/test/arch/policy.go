//go:build !js && !wasip1

// Package arch enforces the architecture: which packages may import which,
// and what the deterministic packages may not contain. Its test runs as part of
// go test ./...
//
// # Reading order
//
//	policy.go                      which packages may import which, as data
//	policy_pure.go                 what pure code may use of the standard library, as data; the other files apply both
//	check.go                       checking a source tree against the policy; violations
//	load.go                        loading a source tree
//	imports.go                     the import rules
//	purity.go                      the rules for pure code, which must be deterministic; the next files add to them
//	purity_types.go                no floating-point or channel types
//	purity_pointer_format.go       no formatting of pointers with %p
//	purity_global_declarations.go  no package variables
//	purity_global_writes.go        no writes to the variables of any package
//
// It has a build constraint because it runs the go command, which WebAssembly cannot do.
package arch

// packagePolicy holds the rules for the packages that its pattern matches. Only the first matching entry of the table
// applies.
//
// Patterns are those of the go command: "x/..." is x and everything below it. A pattern that starts with "./" is
// relative to the module root. Any other names a third-party module or, in the field never, a standard package.
type packagePolicy struct {
	packages string

	// pure marks a package that must be deterministic. It may contain no source of nondeterminism, and may import only
	// the standard packages listed in pureStd and in the field std.
	pure bool

	// std lists the standard packages that a deterministic (pure) package may import in addition to pureStd. Packages
	// that are not pure may import the whole standard library.
	std []string

	// allow lists the packages outside the standard library that may be imported directly. except lists packages that
	// are forbidden even though they match allow.
	allow, except []string

	// testAllow lists the packages that test files may import in addition to those in allow and testLibraries.
	testAllow []string

	// never lists packages that may not be imported even indirectly.
	never []string
}

const (
	xxhash    = "github.com/cespare/xxhash/v2"
	siphash   = "github.com/dchest/siphash"
	porcupine = "github.com/anishathalye/porcupine"
	router    = "github.com/julienschmidt/httprouter"
	metrics   = "github.com/prometheus/client_golang/prometheus/..."
	expfmt    = "github.com/prometheus/common/expfmt"
	pebble    = "github.com/cockroachdb/pebble/..."
	raft      = "go.etcd.io/raft/v3/..."
	protobuf  = "google.golang.org/protobuf/proto"
	s2        = "github.com/klauspost/compress/s2"
	wazero    = "github.com/tetratelabs/wazero/..."
)

var (
	// terminal lists the libraries that commands may use for their user interface.
	terminal = []string{
		"github.com/spf13/cobra",
		"github.com/vbauerster/mpb/v8/...",
		"github.com/fatih/color",
		"golang.org/x/term",
	}

	testLibraries = []string{
		"pgregory.net/rapid",
		"./internal/test/seeded",
		"github.com/cockroachdb/datadriven",
		"github.com/google/go-cmp/cmp/...",
		porcupine,
		"go.uber.org/goleak",
	}

	// portable lists the packages that are forbidden in portable code, which must also run as WebAssembly.
	portable = []string{"./httpnode/...", "net/http", metrics, pebble, wazero}
)

var table = []packagePolicy{
	{
		packages: "./core", pure: true,
		allow: []string{"./core/...", xxhash, siphash}, testAllow: []string{"./internal/base/outbox"},
		never: portable,
	},
	{
		// This package wraps the Raft library to make it deterministic; see its package comment.
		packages: "./core/consensus", pure: true,
		allow: []string{"./core/codec", raft, protobuf},
		never: portable,
	},
	{
		// The shard log knows nothing of requests. Its tests use the simulator's public API.
		packages: "./core/internal/shardlog", pure: true,
		allow:     []string{"./core/causal", "./core/codec", "./core/hlc", "./core/release", "./core/shard", "./core/store", "./core/view", "./core/wire"},
		testAllow: []string{"./netsim/..."},
		never:     portable,
	},
	{
		// The coordinator knows nothing of calls, peers or logs.
		packages: "./core/internal/coordinator", pure: true,
		allow: []string{
			"./core/causal", "./core/codec", "./core/hidden", "./core/hlc", "./core/release", "./core/shard", "./core/store", "./core/view", "./core/wire",
		},
		never: portable,
	},
	{
		// State transfer knows nothing of requests or configurations.
		packages: "./core/internal/transfer", pure: true,
		allow:     []string{"./core/causal", "./core/shard", "./core/store", "./core/wire"},
		testAllow: []string{"./core/hlc"},
		never:     portable,
	},
	{
		// These packages may import net/netip because they only compare addresses and never resolve them.
		packages: "./core/...", pure: true, std: []string{"net/netip"},
		allow: []string{"./core/...", xxhash, siphash}, except: []string{"./core"},
		never: portable,
	},
	{
		// This package is the API that a simulated program uses to call the simulator.
		packages: "./netsim/program/sim",
		never:    portable,
	},
	{
		packages: "./netsim/program/keep",
		allow:    []string{"./netsim/program/sim"},
		never:    portable,
	},
	{packages: "./netsim/program/compile", testAllow: []string{"./netsim", "./netsim/lab", "./netsim/netsimtest", "./netsim/program"}},
	{packages: "./netsim/program/races"},
	{packages: "./netsim/program/rewrite", testAllow: []string{"./netsim/program/compile"}},
	{packages: "./netsim/program/build", allow: []string{"./netsim/program/compile"}},
	{packages: "./netsim/program/gotest", allow: []string{"./netsim", "./netsim/lab", "./netsim/program", "./netsim/program/compile", "./internal/base/ginkgo"}},
	{
		// This package connects the simulation to real database servers, so it may import their drivers.
		packages: "./netsim/program/outside",
		allow:    []string{"./netsim", "./netsim/program", "github.com/jackc/pgx/v5/pgconn", "github.com/jackc/pgx/v5/pgproto3", "github.com/jackc/pgx/v5/pgtype", "github.com/go-sql-driver/mysql"},
	},
	{packages: "./netsim/program/web", allow: []string{"./netsim", "./netsim/lab", "./netsim/program", "./internal/base/mark"}},
	{packages: "./netsim/program/programtest", allow: []string{"./netsim/lab", "./netsim/program", "./netsim/program/compile", "./internal/base/secret"}},
	{
		packages:  "./netsim/program/servers",
		allow:     []string{"./netsim/program", "./netsim/program/compile"},
		testAllow: []string{"./netsim", "./netsim/lab"},
	},
	{
		// These examples are ordinary programs. Only their tests may import the simulator.
		packages:  "./netsim/program/example/...",
		allow:     []string{"./netsim/program/sim"},
		testAllow: []string{"./netsim", "./netsim/lab", "./netsim/netsimtest", "./netsim/program", "./netsim/program/programtest"},
		never:     []string{"./netsim", wazero},
	},
	{
		// Only this package may import the WebAssembly runtime, so that users who do not simulate whole programs do not
		// depend on it.
		packages:  "./netsim/program",
		allow:     []string{"./netsim", "./netsim/program/races", "./netsim/program/rewrite", wazero, "golang.org/x/sys/unix"},
		testAllow: []string{"./netsim/program/compile"},
	},
	// This package runs a machine on a real network and disk. No other package of the simulator may import it.
	{packages: "./netsim/serve", allow: []string{"./netsim", "./core", "./httpnode/disk", "./internal/base/outbox"}},
	{
		packages: "./netsim/netsimtest/...",
		allow:    []string{"./netsim", "./netsim/lab", "./internal/base/words"},
		never:    portable,
	},
	{
		packages: "./netsim/lab/command",
		allow:    append([]string{"./netsim", "./netsim/lab", "./netsim/explore", "./netsim/picture", "./internal/base/words"}, terminal...),
		never:    portable,
	},
	{
		// This package need not be deterministic, because it runs in a browser tab and communicates with the web page.
		packages: "./netsim/lab/tab",
		allow:    []string{"./netsim", "./netsim/lab", "./netsim/picture"},
		never:    portable,
	},
	{
		// This package need not be deterministic, because it runs simulations in parallel. Each single simulation is
		// deterministic.
		packages:  "./netsim/lab",
		allow:     []string{"./netsim", "./netsim/explore", "./netsim/picture", "./checker", "./internal/base/bounded", "./internal/base/words", "./internal/impact", "./internal/linearize", porcupine, xxhash},
		testAllow: []string{protobuf, "google.golang.org/protobuf/types/known/structpb", "google.golang.org/protobuf/types/known/wrapperspb"},
		never:     portable,
	},
	{
		// This package holds back a node's outputs until its disk has synced. It must be deterministic because
		// simulated nodes use it as well as real ones.
		packages: "./internal/base/outbox", pure: true,
		never: portable,
	},
	{packages: "./internal/base/words"},
	{packages: "./internal/base/secret"},
	{packages: "./internal/base/mark"},
	{packages: "./internal/base/ginkgo"},
	{packages: "./internal/base/steptime", allow: []string{"golang.org/x/sys/unix"}},
	{packages: "./internal/base/bounded", allow: []string{porcupine}, never: portable},
	{packages: "./internal/impact", allow: []string{"./netsim"}, never: portable},
	{packages: "./internal/linearize", allow: []string{porcupine}, never: portable},
	{packages: "./internal/tools/checkout", allow: []string{"./core/release"}},
	{packages: "./internal/version/...", allow: []string{"./core/release"}},
	{packages: "./internal/auth"},
	{packages: "./internal/base/cookie"},
	{packages: "./internal/base/errno"},
	{packages: "./httpnode/internal/budget"},
	{packages: "./httpnode/internal/fastpath"},
	{packages: "./httpnode/internal/fetch", allow: []string{"./core", "./core/page", "./core/wire"}},
	{
		// Watches reach the node and their clients only through interfaces.
		packages: "./httpnode/internal/watch",
		allow:    []string{"./core/...", "./httpnode/internal/budget", "./httpnode/internal/fetch"},
		never:    []string{"./httpnode", "net/http"},
	},
	{packages: "./httpnode/internal/socket", allow: []string{"golang.org/x/sys/unix"}},
	{packages: "./httpnode/internal/peers", allow: []string{"./core/...", "./httpnode/internal/budget", "./internal/auth", "./internal/base/errno", "./httpnode/internal/socket"}},
	{
		packages:  "./client",
		allow:     []string{"./core/causal", "./core/codec", "./core/shard", "./internal/base/cookie"},
		testAllow: []string{"./client/storetest", "./core/hlc", "./core/token"},
	},
	{packages: "./client/storetest", allow: []string{"./client", "./core", "./httpnode"}},
	{packages: "./internal/base/lines"},
	{packages: "./internal/base/timestamp"},
	{packages: "./internal/test/transcript"},
	{packages: "./internal/test/docs", testAllow: []string{"./internal/test/transcript"}},
	{packages: "./internal/base/logbuf"},
	{
		packages: "./netsim/example/...", pure: true, std: []string{"flag", "testing"},
		allow: []string{"./netsim", "./netsim/lab", "./netsim/netsimtest/..."},
		never: portable,
	},
	{
		packages: "./netsim/explore", pure: true,
		allow: []string{"./netsim"},
		never: portable,
	},
	{
		// This package need not be deterministic: it embeds a web page, and its output is for display only.
		packages: "./netsim/picture",
		allow:    []string{"./netsim"},
		never:    portable,
	},
	{
		// The simulator may import runtime/debug to report the stack trace of a panic. Stack traces are not
		// deterministic, but they are not part of the hash that identifies a run.
		packages: "./netsim/...", pure: true, std: []string{"runtime/debug"},
		allow:     []string{"./internal/base/outbox", xxhash},
		testAllow: []string{"./netsim/..."},
		never:     portable,
	},
	{
		// This package need not be deterministic, because it reads history files, which may be compressed.
		packages: "./checker/format",
		allow:    []string{"./checker", "./internal/base/lines", "./internal/base/words", "github.com/klauspost/compress/zstd"},
	},
	{
		// This package need not be deterministic, because it reads the real clock and is called concurrently.
		packages: "./checker/record",
		allow:    []string{"./checker"}, testAllow: []string{"./checker/linear"},
		never: portable,
	},
	{
		packages: "./checker/draw",
		allow:    []string{"./checker", "./internal/base/words", "./netsim/picture"},
		never:    portable,
	},
	{
		// Linearizability checking uses porcupine. It is a separate package so that package checker depends only on the
		// standard library.
		packages: "./checker/linear",
		allow:    []string{"./checker", "./checker/internal/timetext", "./checker/internal/unversioned", "./internal/base/bounded", porcupine},
		never:    portable,
	},
	{packages: "./checker/corpus", testAllow: []string{"./checker", "./checker/format", "./checker/linear"}},
	{
		// This package is the reference implementation that the checker's tests compare their results with.
		packages: "./checker/internal/oracle", pure: true,
		allow: []string{"./checker"},
		never: portable,
	},
	{
		packages: "./checker/internal/sample", pure: true,
		allow: []string{"./checker"}, testAllow: []string{"./checker/internal/oracle"},
		never: portable,
	},
	{
		packages: "./checker/...", pure: true,
		allow:     []string{"./checker/internal/adya", "./checker/internal/timetext", "./checker/internal/unversioned"},
		testAllow: []string{"./checker/format", "./checker/internal/oracle", "./checker/internal/sample"},
		never:     portable,
	},
	{
		// This package checks the store's behavior independently of its implementation, so it may not import core.
		packages: "./internal/kvsim/oracle",
		allow:    []string{"./checker", "./internal/linearize", porcupine},
		never:    append([]string{"./core/..."}, portable...),
	},
	{
		// The harness and the first two layers of checks apply under every workload, so they may know none.
		packages: "./internal/kvsim/harness",
		allow:    simulatedCluster,
		never:    portable,
	},
	{packages: "./internal/kvsim/noderules", allow: append([]string{"./internal/kvsim/harness"}, simulatedCluster...), never: portable},
	{packages: "./internal/kvsim/writerules", allow: append([]string{"./internal/kvsim/harness"}, simulatedCluster...), never: portable},
	{packages: "./internal/kvsim/protocol", allow: simulatedCluster, never: portable},
	{packages: "./internal/kvsim/shell", allow: simulatedCluster, never: portable},
	{
		packages:  "./internal/kvsim/...",
		allow:     []string{"./core/...", "./netsim", "./netsim/explore", "./netsim/lab", "./checker", "./internal/impact", "./internal/kvsim/...", "./internal/base/words"},
		testAllow: []string{"./netsim/netsimtest/..."},
		never:     portable,
	},
	{packages: "./cmd/simulate/planted", allow: []string{"./internal/tools/planted"}, testAllow: []string{"./internal/kvsim/invariants"}, never: portable},
	{
		packages: "./cmd/simulate/...",
		allow:    append([]string{"./checker", "./internal/judgecmd", "./internal/kvsim/...", "./internal/recording", "./internal/version", "./internal/base/words", "./core/...", "./netsim/lab", "./netsim/lab/command", "./cmd/simulate/..."}, terminal...),
		never:    portable,

		testAllow: []string{"./internal/tools/planted"},
	},
	{
		// This package may have few dependencies, because it is linked into the judge binary, which is only a few
		// megabytes, and into a WebAssembly build.
		packages: "./internal/judgecmd",
		allow:    []string{"./checker/...", "./internal/base/words", "github.com/spf13/cobra", "github.com/klauspost/compress/zstd"},
		never:    portable,
	},
	{packages: "./cmd/judge", allow: []string{"./internal/judgecmd", "./internal/version"}, never: portable},
	{packages: "./internal/tools/scorecard", allow: []string{"./internal/tools/planted", "./core/release", "./internal/kvsim/...", "./internal/tools/checkout"}},
	{packages: "./internal/tools/planted"},
	{packages: "./internal/tools/mutants/on"}, // instrumented copies of the core import it
	{packages: "./internal/tools/mutants/...", allow: []string{"./internal/tools/planted", "./internal/tools/mutants/on", "./internal/kvsim/...", "./internal/tools/gosource", "./netsim/lab"}},
	{packages: "./internal/tools/tutorial", allow: []string{"./internal/kvsim", "./netsim/lab/tab"}, testAllow: []string{"./netsim/lab"}},
	{packages: "./cmd/tab"},
	{packages: "./cmd/try", allow: []string{"./internal/try"}}, // a separate program, because it runs WebAssembly
	{packages: "./cmd/try/...", allow: []string{"./internal/try/needs", "./internal/try/pasted", "./internal/try/routes", "./internal/try/survey", "./netsim/program/web"}}, // released import paths
	{packages: "./internal/try/needs", allow: []string{"./internal/try/fallback", "./internal/try/project", "./internal/try/source", "go.yaml.in/yaml/v3"}},
	{packages: "./internal/try/pasted", allow: []string{"./netsim/program/web", "./internal/try/pasted", "./internal/base/lines", "./internal/base/words", "go.yaml.in/yaml/v3", "github.com/spf13/pflag"}},
	{packages: "./internal/try/routes", allow: []string{"./internal/try/fallback", "./internal/try/project", "./internal/try/source", "./internal/base/mark"}},
	{packages: "./internal/try/survey", allow: []string{"./netsim", "./netsim/program", "./netsim/program/web", "./internal/try/fallback", "./internal/try/routes", "./internal/base/mark", "./internal/base/words"}},
	{packages: "./internal/try/source"},
	{packages: "./internal/try/hurl"},
	{packages: "./internal/try/project", allow: []string{"./internal/base/lines"}},
	{packages: "./internal/try/fallback", allow: []string{"./internal/try/project", "go.yaml.in/yaml/v3"}},
	{
		packages: "./internal/try/...",
		allow:    append([]string{"./netsim", "./netsim/lab", "./netsim/program/...", "./internal/try/...", "./internal/base/ginkgo", "./internal/base/lines", "./internal/base/mark", "./internal/base/secret", "./internal/version", "./internal/base/words", "github.com/spf13/pflag"}, terminal...),

		testAllow: []string{"go.yaml.in/yaml/v3"},
	},
	{
		packages: "./internal/recording",
		allow:    []string{"./core/...", s2},
		never:    portable,
	},
	{
		packages: "./httpnode",
		allow:    []string{"./core/...", "./httpnode/backup", "./httpnode/internal/budget", "./internal/auth", "./internal/base/outbox", "./internal/base/cookie", "./internal/base/timestamp", "./httpnode/internal/peers", "./internal/recording", "./httpnode/internal/fastpath", "./httpnode/internal/fetch", "./httpnode/internal/socket", "./httpnode/internal/watch", "./internal/base/logbuf", "./internal/base/steptime", "./internal/base/words", router, metrics, expfmt},
		// The tests of httpnode need these imports to simulate power failures, and to read openapi.yaml and recordings
		// of nodes.
		testAllow: []string{"./httpnode/disk", pebble, "./internal/test/api", "go.yaml.in/yaml/v3", s2},
	},
	{
		packages:  "./httpnode/backup",
		allow:     []string{"./core", "./core/codec", xxhash},
		testAllow: []string{"./core/hlc"},
	},
	{
		packages:  "./httpnode/disk",
		allow:     []string{"golang.org/x/sys/unix", "./core", "./core/causal", "./core/shard", "./core/store", "./core/view", "./internal/base/errno", "./internal/base/logbuf", pebble, xxhash},
		testAllow: []string{"./core/..."},
	},
	{packages: "./internal/recovery", allow: []string{"./core/...", "./internal/base/words"}, never: portable},
	{
		packages: "./cmd/kvnode/...",
		allow:    append([]string{"./httpnode/...", "./core/...", "./client", "./internal/auth", "./internal/base/errno", "./internal/base/lines", "./internal/base/logbuf", "./internal/base/steptime", "./internal/base/timestamp", "./internal/recovery", "./internal/version", "./internal/base/words", "./cmd/kvnode/..."}, terminal...),
		// Its tests read the alert rules, and simulate a slow disk.
		testAllow: []string{"./client/storetest", "./internal/test/api", "./internal/recording", "go.yaml.in/yaml/v3", pebble},
		// These packages add too much to the container image.
		never: []string{"github.com/prometheus/client_golang/prometheus/promhttp", "github.com/vbauerster/mpb/v8/...", "html/template"},
	},
	{
		// The benchmarks run the store as a binary instead of importing it. They import checker to verify the
		// responses, and client for YCSB, leases and the soak test. Only the module in bench/peers imports etcd and
		// NATS.
		packages: "./internal/tools/bench/...",
		allow:    []string{"./checker", "./client", "./core/release", "./core/wire", "./internal/tools/bench/suite", "./internal/tools/checkout", "./internal/base/words", router, "golang.org/x/sys/unix"},
	},
	{
		// A test in this package imports both the real node and the simulator, to compare the requests that each
		// receives.
		packages:  "./internal/test/api",
		testAllow: []string{"./core/...", "./httpnode", "./internal/test/api", "./internal/kvsim/...", "./internal/recording"},
	},
	{
		// The tests of this package run the production node, including its IO code, in the simulator. Only tests may
		// combine the two.
		packages:  "./internal/test/shell",
		testAllow: []string{"./internal/tools/planted", "./netsim", "./netsim/lab", "./netsim/netsimtest", "./netsim/program", "./netsim/program/programtest", "./internal/stack"},
	},
	{
		// This package runs the production node and client as programs, and may not look inside them.
		packages: "./internal/stack",
		allow: []string{
			"./client", "./core/release", "./internal/auth", "./internal/impact", "./internal/kvsim/faults", "./internal/kvsim/oracle", "./internal/kvsim/workload",
			"./internal/stack/remote", "./netsim", "./netsim/lab", "./netsim/program", "./netsim/program/compile",
		},
	},
	{
		packages: "./internal/stack/guest",
		allow:    []string{"./core", "./core/view", "./core/wire", "./internal/kvsim/protocol", "./internal/stack/remote", "./netsim/program/sim", pebble},
	},
	{packages: "./internal/stack/...", allow: []string{"./client", "./httpnode/backup", "./internal/kvsim/oracle", "./internal/stack/remote"}},
	{packages: "./internal/tools/stack", allow: []string{"./internal/tools/planted", "./internal/base/words", "./internal/stack", "./netsim/lab", "./netsim/lab/command", "./netsim/program"}},
	{
		packages:  "./internal/test/clients",
		testAllow: []string{"./client/...", "./core", "./core/causal", "./core/codec", "./core/hlc", "./core/release", "./core/shard", "./core/token", "./examples", "./httpnode", "./internal/auth", "./internal/base/cookie"},
	},
	{packages: "./examples/raftkv/server", allow: []string{"./examples/raftkv", "./netsim/serve"}, testAllow: []string{"./examples/raftkv/model", "./netsim", "./netsim/lab"}},
	{packages: "./examples/raftkv/model", allow: []string{"./examples/raftkv", porcupine}},
	{packages: "./examples/raftkv", allow: []string{"./netsim", raft}, testAllow: []string{"./netsim/lab", "./netsim/netsimtest", "./examples/raftkv/..."}},
	{packages: "./examples", allow: []string{"./client"}, testAllow: []string{"./client/storetest", "./examples"}},
	{packages: "./internal/test/docker", testAllow: []string{"./internal/test/api", "./internal/test/transcript"}},
	{
		packages:  "./internal/test/browser",
		testAllow: []string{"./netsim", "./netsim/lab", "./netsim/picture", "./netsim/example/gossip", "./internal/kvsim", "./client/..."},
	},
	{packages: "./internal/test/arch", allow: []string{"./internal/tools/gosource"}},
	{packages: "./internal/tools/gosource"},
	{packages: "./internal/test/seeded", allow: []string{"pgregory.net/rapid"}},
}

// simulatedCluster lists the packages that run and observe the store's nodes in the simulator, without any workload.
var simulatedCluster = []string{"./core/...", "./netsim", "./netsim/lab", "./internal/kvsim/shell", "./internal/kvsim/protocol", "./internal/base/words"}
