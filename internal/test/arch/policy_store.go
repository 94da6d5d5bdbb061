//go:build !js && !wasip1

package arch

// storePolicies covers the store: the machine, its production shell, the client and their commands.
var storePolicies = []packagePolicy{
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
		allow: []string{
			"./core/causal", "./core/codec", "./core/hlc", "./core/release", "./core/shard", "./core/store",
			"./core/view", "./core/wire",
		},
		testAllow: []string{"./netsim/..."},
		never:     portable,
	},
	{
		// What a request does to the keys does not depend on calls, peers or the protocol of the log.
		packages: "./core/internal/apply", pure: true,
		allow: []string{
			"./core/causal", "./core/codec", "./core/hidden", "./core/hlc", "./core/internal/coordinator", "./core/merge", "./core/release",
			"./core/shard", "./core/store", "./core/view", "./core/wire",
		},
		never: portable,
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
		// The loader knows nothing of requests, messages or records.
		packages: "./core/internal/loader", pure: true,
		allow:     []string{"./core/store", "./core/view", xxhash},
		testAllow: []string{"./core/causal", "./core/hlc"},
		never:     portable,
	},
	{
		// These packages may import net/netip because they only compare addresses and never resolve them.
		packages: "./core/...", pure: true, std: []string{"net/netip"},
		allow: []string{"./core/...", xxhash, siphash}, except: []string{"./core"},
		never: portable,
	},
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
		packages: "./httpnode",
		allow: []string{
			"./core/...", "./httpnode/backup", "./httpnode/internal/budget", "./internal/auth",
			"./internal/base/outbox", "./internal/base/bytesvalue", "./internal/base/cookie",
			"./internal/base/diskcheck", "./internal/base/timestamp", "./httpnode/internal/peers",
			"./internal/migrate", "./internal/planapi", "./internal/recording", "./httpnode/internal/fastpath", "./httpnode/internal/fetch",
			"./httpnode/internal/socket", "./httpnode/internal/watch", "./internal/base/logbuf",
			"./internal/base/steptime", "./internal/base/words", router, metrics,
		},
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
		packages: "./httpnode/disk/internal/salvage",
		allow:    []string{"./core", "./core/codec", "./internal/base/errno", "./internal/recovery", pebble},
	},
	{
		packages: "./httpnode/disk",
		allow: []string{
			"./httpnode/disk/internal/salvage", "./internal/recovery", "golang.org/x/sys/unix", "./core",
			"./core/causal", "./core/release", "./core/shard", "./core/store", "./core/view",
			"./internal/base/diskcheck", "./internal/base/errno", "./internal/base/keylist", "./internal/base/logbuf",
			"./internal/base/words", pebble, xxhash,
		},
		testAllow: []string{"./core/..."},
	},
	{
		packages: "./client",
		allow: []string{
			"./client/internal/policy", "./core/causal", "./core/codec", "./core/shard", "./internal/base/bytesvalue",
			"./internal/base/cookie", "./internal/base/inlinehttp", "./internal/deepjson",
		},
		testAllow: []string{"./client/storetest", "./core/hidden", "./core/hlc", "./core/token", "./internal/test/nodeproc"},
	},
	{packages: "./client/internal/policy", never: []string{"net", "os"}},
	{
		packages: "./client/storetest",
		allow: []string{
			"./client", "./core", "./httpnode", "./internal/test/faultnet", "./internal/test/inproc",
			"./internal/test/poll",
		},
	},
	{
		packages: "./cmd/kvnode/...",
		allow: append([]string{
			"./httpnode/...", "./core/...", "./client", "./internal/auth", "./internal/base/bytesvalue",
			"./internal/base/diskcheck", "./internal/base/errno", "./internal/base/keylist", "./internal/base/lines",
			"./internal/base/logbuf", "./internal/base/steptime", "./internal/base/timestamp", "./internal/planapi",
			"./internal/migrate", "./internal/recovery", "./internal/version", "./internal/base/words", "./cmd/kvnode/...",
			"./internal/deepjson",
		}, terminal...),
		// Its tests read the alert rules, and simulate a slow disk.
		testAllow: []string{
			"./client/storetest", "./internal/test/api", "./internal/test/nodeproc", "./internal/test/relay",
			"./internal/recording", "go.yaml.in/yaml/v3", pebble,
		},
	},
	{packages: "./internal/auth"},
	{packages: "./internal/migrate", pure: true, allow: []string{"./core/..."}, never: portable},
	{packages: "./internal/deepjson"},
	{packages: "./internal/planapi", allow: []string{"./core/view"}},
	{
		packages: "./internal/recording",
		allow:    []string{"./core/...", "./internal/migrate", s2},
		never:    portable,
	},
	{packages: "./internal/recovery", allow: []string{"./core/...", "./internal/base/keylist", "./internal/base/words"}, never: portable},
}
