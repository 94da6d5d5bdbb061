//go:build !js && !wasip1

package arch

// simulatorPolicies covers the simulator, and the code that runs the store in it.
var simulatorPolicies = []packagePolicy{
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
	{packages: "./internal/wasmbuild", testAllow: []string{"./netsim", "./netsim/lab", "./netsim/netsimtest", "./netsim/program"}},
	{packages: "./netsim/program/internal/races"},
	{packages: "./netsim/program/internal/rewrite", testAllow: []string{"./internal/wasmbuild"}},
	{packages: "./netsim/program/build", allow: []string{"./internal/wasmbuild"}},
	{
		// This package connects the simulation to real database servers, so it may import their drivers.
		packages: "./netsim/program/outside",
		allow: []string{
			"./netsim", "./netsim/program", "github.com/jackc/pgx/v5/pgconn", "github.com/jackc/pgx/v5/pgproto3",
			"github.com/jackc/pgx/v5/pgtype", "github.com/go-sql-driver/mysql",
		},
	},
	{packages: "./netsim/program/web", allow: []string{"./netsim", "./netsim/lab", "./netsim/program", "./internal/base/mark"}},
	{packages: "./netsim/program/programtest", allow: []string{"./netsim/lab", "./netsim/program", "./internal/wasmbuild", "./internal/base/secret"}},
	{
		packages:  "./netsim/program/servers",
		allow:     []string{"./netsim/program", "./internal/wasmbuild"},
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
		allow:     []string{"./netsim", "./netsim/program/internal/races", "./netsim/program/internal/rewrite", wazero, "golang.org/x/sys/unix"},
		testAllow: []string{"./internal/wasmbuild"},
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
		allow: append([]string{
			"./netsim", "./netsim/lab", "./netsim/explore", "./netsim/picture", "./internal/base/words",
		}, terminal...),
		never: portable,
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
		packages: "./netsim/lab",
		allow: []string{
			"./netsim", "./netsim/explore", "./netsim/picture", "./checker", "./internal/base/bounded",
			"./internal/base/words", "./internal/impact", "./internal/linearize", "./internal/storm", porcupine,
			xxhash,
		},
		testAllow: []string{
			protobuf, "google.golang.org/protobuf/types/known/structpb",
			"google.golang.org/protobuf/types/known/wrapperspb",
		},
		never: portable,
	},
	{
		packages: "./netsim/example/...", pure: true, std: []string{"flag", "testing"},
		allow: []string{"./netsim", "./netsim/lab", "./netsim/netsimtest/..."},
		never: portable,
	},
	{
		packages: "./netsim/internal/bugs/...",
		allow:    []string{"./netsim", "./netsim/lab", "./netsim/internal/bugs/...", porcupine},
		never:    portable,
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
	{packages: "./internal/impact", allow: []string{"./netsim"}, never: portable},
	{packages: "./internal/storm", pure: true, allow: []string{"./netsim", "./internal/impact"}, never: portable},
	{packages: "./internal/linearize", allow: []string{porcupine}, never: portable},
	{
		// This package checks the store's behavior independently of its implementation, so it may not import core.
		packages: "./internal/kvsim/oracle",
		allow:    []string{"./checker", "./internal/linearize", porcupine},
		never:    append([]string{"./core/..."}, portable...),
	},
	{
		// The harness and the first two layers of checks apply under every workload, so they may know none.
		packages: "./internal/kvsim/harness",
		allow:    append([]string{"./internal/storm", "./internal/impact"}, simulatedCluster...),
		never:    portable,
	},
	{packages: "./internal/kvsim/noderules", allow: append([]string{"./internal/kvsim/harness"}, simulatedCluster...), never: portable},
	{packages: "./internal/kvsim/writerules", allow: append([]string{"./internal/kvsim/harness"}, simulatedCluster...), never: portable},
	{
		packages: "./internal/kvsim/disaster",
		allow:    append([]string{"./internal/kvsim/harness", "./internal/kvsim/scripted", "./internal/recovery"}, simulatedCluster...),
		never:    portable,
	},
	{packages: "./internal/kvsim/protocol", allow: simulatedCluster, never: portable},
	{packages: "./internal/kvsim/shell", allow: simulatedCluster, never: portable},
	{
		packages: "./internal/kvsim/...",
		allow: []string{
			"./core/...", "./netsim", "./netsim/explore", "./netsim/lab", "./checker", "./internal/impact",
			"./internal/storm", "./internal/kvsim/...", "./internal/base/bytesvalue", "./internal/base/words",
		},
		testAllow: []string{"./netsim/netsimtest/...", raft},
		never:     portable,
	},
	{
		// This package runs the production node and client as programs, and may not look inside them.
		packages: "./internal/stack",
		allow: []string{
			"./client", "./core/release", "./internal/auth", "./internal/impact", "./internal/kvsim/faults", "./internal/kvsim/oracle", "./internal/kvsim/workload",
			"./internal/stack/remote", "./netsim", "./netsim/lab", "./netsim/program", "./internal/wasmbuild",
		},
	},
	{
		packages: "./internal/stack/guest",
		allow: []string{
			"./core", "./core/view", "./core/wire", "./internal/kvsim/protocol", "./internal/stack/remote",
			"./netsim/program/sim", pebble,
		},
	},
	{packages: "./internal/stack/...", allow: []string{"./client", "./httpnode/backup", "./internal/kvsim/oracle", "./internal/stack/remote"}},
	{packages: "./cmd/simulate/planted", testAllow: []string{"./internal/kvsim/invariants", "./internal/tools/planted"}, never: portable},
	{
		packages: "./cmd/simulate/...",
		allow: append([]string{
			"./checker", "./internal/judgecmd", "./internal/kvsim/...", "./internal/recording", "./internal/version",
			"./internal/base/words", "./core/...", "./netsim", "./netsim/lab", "./netsim/lab/command",
			"./cmd/simulate/...",
		}, terminal...),
		never: portable,

		testAllow: []string{"./internal/tools/planted"},
	},
	{packages: "./cmd/tab"},
}

// simulatedCluster lists the packages that run and observe the store's nodes in the simulator, without any workload.
var simulatedCluster = []string{"./core/...", "./netsim", "./netsim/lab", "./internal/kvsim/shell", "./internal/kvsim/protocol", "./internal/base/words"}
