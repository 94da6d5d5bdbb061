//go:build !js && !wasip1

package arch

// supportPolicies covers shared helpers, examples, development tools and test suites.
var supportPolicies = []packagePolicy{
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
	{packages: "./internal/base/bytesvalue"},
	{packages: "./internal/base/cookie"},
	{packages: "./internal/base/inlinehttp"},
	{packages: "./internal/base/diskcheck", allow: []string{"./core"}},
	{packages: "./internal/base/errno"},
	{packages: "./internal/base/flaghelp", allow: []string{"github.com/spf13/cobra", "github.com/spf13/pflag"}},
	{packages: "./internal/base/keylist"},
	{packages: "./internal/base/lines"},
	{packages: "./internal/base/timestamp"},
	{packages: "./internal/base/logbuf"},
	{packages: "./internal/version/...", allow: []string{"./core/release"}},
	{
		packages:  "./examples/raftkv/server",
		allow:     []string{"./examples/raftkv", "./netsim/serve"},
		testAllow: []string{"./examples/raftkv/model", "./internal/test/nodeproc", "./netsim", "./netsim/lab"},
	},
	{packages: "./examples/raftkv/model", allow: []string{"./examples/raftkv", porcupine}},
	{packages: "./examples/raftkv", allow: []string{"./netsim", raft}, testAllow: []string{"./netsim/lab", "./netsim/netsimtest", "./examples/raftkv/..."}},
	{packages: "./examples", allow: []string{"./client"}, testAllow: []string{"./client/storetest", "./examples"}},
	{packages: "./internal/tools/checkout", allow: []string{"./core/release"}},
	{packages: "./internal/tools/scorecard", allow: []string{"./internal/tools/planted", "./core/release", "./internal/kvsim/...", "./internal/tools/checkout"}},
	{packages: "./internal/tools/planted"},
	{packages: "./internal/tools/mutants/on"}, // instrumented copies of the core import it
	{
		packages: "./internal/tools/mutants/...",
		allow: []string{
			"./internal/tools/planted", "./internal/tools/mutants/...", "./internal/base/words",
			"./internal/kvsim/...", "./internal/tools/gosource", "./netsim/lab",
		},
	},
	{packages: "./internal/tools/tutorial", allow: []string{"./internal/kvsim", "./netsim/lab/tab"}, testAllow: []string{"./netsim/lab"}},
	{
		// The benchmarks run the store as a binary instead of importing it. They import checker to verify the
		// responses, and client for YCSB, leases and the soak test. Only the module in bench/peers imports etcd and
		// NATS.
		packages: "./internal/tools/bench/...",
		allow: []string{
			"./checker", "./client", "./core/release", "./core/wire", "./internal/tools/bench/suite", "./internal/tools/checkout", "./internal/base/words",
			"./internal/test/load", "./internal/test/nodeproc", "./internal/test/poll", "./internal/test/ports", "./internal/test/relay",
			router, "golang.org/x/sys/unix",
		},
	},
	{packages: "./internal/tools/stack", allow: []string{"./internal/tools/planted", "./internal/base/words", "./internal/stack", "./netsim/lab", "./netsim/lab/command", "./netsim/program"}},
	{packages: "./internal/tools/gosource"},
	{packages: "./internal/tools/unreached", allow: []string{"./internal/tools/gosource", "./internal/base/words"}},
	{packages: "./internal/test/transcript"},
	{packages: "./internal/test/docs", testAllow: []string{"./client/storetest", "./internal/test/transcript", "./internal/test/tutorial"}},
	{packages: "./internal/test/tutorial", allow: []string{"./internal/test/transcript"}},
	{
		// A test in this package imports both the real node and the simulator, to compare the requests that each
		// receives.
		packages:  "./internal/test/api",
		allow:     []string{"./internal/test/poll"},
		testAllow: []string{"./core/...", "./httpnode", "./internal/test/api", "./internal/kvsim/...", "./internal/recording"},
	},
	{
		// The tests of this package run the production node, including its IO code, in the simulator. Only tests may
		// combine the two.
		packages: "./internal/test/shell",
		testAllow: []string{
			"./internal/tools/planted", "./netsim", "./netsim/lab", "./netsim/netsimtest", "./netsim/program",
			"./netsim/program/programtest", "./internal/stack",
		},
	},
	{
		packages: "./internal/test/clients",
		testAllow: []string{
			"./client/...", "./core", "./core/causal", "./core/codec", "./core/hlc", "./core/release", "./core/shard",
			"./core/token", "./examples", "./httpnode", "./internal/auth", "./internal/base/cookie",
			"./internal/base/inlinehttp",
		},
	},
	{
		packages:  "./internal/test/docker",
		testAllow: []string{"./client", "./internal/test/nodeproc", "./internal/test/api", "./internal/test/transcript"},
	},
	{
		packages: "./internal/test/browser",
		testAllow: []string{
			"./netsim", "./netsim/lab", "./netsim/picture", "./netsim/example/gossip", "./internal/kvsim",
			"./internal/test/nodeproc", "./client/...",
		},
	},
	{packages: "./internal/test/arch", allow: []string{"./internal/tools/gosource"}},
	{packages: "./internal/test/seeded", allow: []string{"pgregory.net/rapid"}},
	{packages: "./internal/test/nodeproc", allow: []string{"./internal/test/poll"}},
	{packages: "./internal/test/load", allow: []string{"./internal/test/api", "./internal/test/poll"}},
	{packages: "./internal/test/poll"},
	{packages: "./internal/test/faultnet", allow: []string{"./internal/test/ports"}},
	{packages: "./internal/test/inproc", allow: []string{"./internal/test/faultnet", "./internal/test/poll"}},
	{packages: "./internal/test/ports"},
	{packages: "./internal/test/relay"},
	{packages: "./internal/test/tier"},
}
