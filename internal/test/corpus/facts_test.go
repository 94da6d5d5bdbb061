package corpus

import "github.com/sequitur-kv/sequitur/checker"

const (
	rc                  = checker.ReadCommitted
	ra                  = checker.ReadAtomic
	causal              = checker.CausalConvergence
	snapshot            = checker.SnapshotIsolation
	serializable        = checker.Serializable
	sessionSI           = checker.StrongSessionSnapshotIsolation
	sessionSerializable = checker.StrongSessionSerializable
	strict              = checker.StrictSerializable
	linearizable        = checker.Linearizable

	holds    = checker.Holds
	violated = checker.Violated
)

// Where facts were published.
const (
	c4Patterns  = "the name of the file, and the patterns that alg/C4.java prohibits at each level"
	c4Valid     = "c4_tech_rpt.pdf, 5.1: recorded from PostgreSQL, free of violations"
	c4Bugs      = "c4_tech_rpt.pdf, 5.2 and table 2"
	veriStrong  = "README.md, table 2"
	polySI      = "the name of the directory; VeriStrong's README.md, table 2, for its copies"
	awditTests  = "the name of the directory, and the tests in src/checker.rs"
	elleCLI     = "test.sh; the level is strict serializability unless it names another"
	elleTests   = "test/elle/list_append_test.clj"
	porcupine   = "porcupine_test.go"
	benchmarks  = "the benchmarks of the paper, recorded from a correct database"
	awditItself = "AWDIT at the commit in collections.txt, run on these histories"
)

const (
	linearEtcd = `0(02|05|07|18|25|31|38|45|48|49|51|53|56|67|75|76|80|87|92|98)|10[012]`
	c4Test     = `C4/History/testcase/\w+/tap-`
)

// published has the verdicts on single histories. For each level the first line that fits counts.
var published = []fact{
	{c4Test + `[a-i]`, rc, violated, c4Patterns},
	{c4Test + `[a-l]`, ra, violated, c4Patterns},
	{c4Test + `[a-n]`, causal, violated, c4Patterns},
	{`C4/History/figure/`, causal, holds, c4Valid},
	{`C4/History/(bugs|reproduce/(new_bugs|dgraph|viper))/`, causal, violated, c4Bugs},

	{`VeriStrong/history/table2/ser/cobra/`, sessionSerializable, violated, veriStrong},
	{`VeriStrong/history/table2/si/polysi/`, sessionSI, violated, veriStrong},

	{`PolySIHistories/violations/`, sessionSI, violated, polySI},

	{`AWDIT/histories/tests/causal/`, causal, holds, awditTests},
	{`AWDIT/histories/tests/(causal|read-atomic)/`, ra, holds, awditTests},
	{`AWDIT/histories/tests/(causal|read-atomic|read-committed)/`, rc, holds, awditTests},
	{`AWDIT/histories/tests/`, causal, violated, awditTests},
	{`AWDIT/histories/tests/`, ra, violated, awditTests},
	{`AWDIT/histories/tests/`, rc, violated, awditTests},

	{`elle-cli/histories/knossos/cas-register/good/`, linearizable, holds, elleCLI},
	{`elle-cli/histories/knossos/cas-register/bad/`, linearizable, violated, elleCLI},
	{`elle-cli/histories/elle/rw-register\.`, strict, holds, elleCLI},
	{`elle-cli/histories/elle/paper-example\.`, strict, violated, elleCLI},
	{`elle-cli/histories/elle/list-append-gh-30\.`, serializable, violated, elleCLI},
	{`elle-cli/histories/jepsen/long-fork\.`, snapshot, violated, elleCLI},

	{`elle/histories/huge-scc\.`, strict, violated, elleTests},
	{`elle/histories/si-without-g-single\.`, snapshot, holds, elleTests},
	{`elle/histories/si-without-g-single\.`, serializable, violated, elleTests},

	{`porcupine/test_data/jepsen/etcd_(` + linearEtcd + `)\.`, linearizable, holds, porcupine},
	{`porcupine/test_data/jepsen/`, linearizable, violated, porcupine},
	{`porcupine/test_data/kv/c\d+-ok\.`, linearizable, holds, porcupine},
	{`porcupine/test_data/kv/c\d+-bad\.`, linearizable, violated, porcupine},
}

// publishedTotals lists results that were published for a set of histories, but not for each one.
var publishedTotals = []total{
	{`C4/History/reproduce/(Cockreach|Galera|dbcop|dgraph|viper)/`, causal, 3097, c4Bugs},
}

// secondOpinions are not published. They keep verdicts for which there is other evidence.
var secondOpinions = []total{
	{`C4/History/reproduce/dbcop/`, rc, 154, awditItself},
	{`C4/History/reproduce/dbcop/`, ra, 2761, awditItself},
	{`C4/History/reproduce/dbcop/`, causal, 3082, awditItself},
	{`C4/History/reproduce/Cockreach/`, causal, 0, awditItself},
	{`VeriStrong/history/table2/ser/dbcop/`, rc, 0, awditItself},
	{`VeriStrong/history/table2/ser/dbcop/`, ra, 2388, awditItself},
	{`VeriStrong/history/table2/ser/dbcop/`, causal, 2652, awditItself},
	{`VeriStrong/history/table2/si/dbcop/`, rc, 154, awditItself},
	{`VeriStrong/history/table2/si/dbcop/`, ra, 373, awditItself},
	{`VeriStrong/history/table2/si/dbcop/`, causal, 430, awditItself},
	{`VeriStrong/history/table2/si/dbcop/`, sessionSI, 431, "tech-rpt.pdf, table 2, less PolySI's three"},
	{`VeriStrong/history/table2/ser/dbcop/roachdb_general`, sessionSerializable, 2066, "the same, less Cobra's seven"},
	{`VeriStrong/history/fig10/`, causal, 0, "tech-rpt.pdf, 7.1: recorded from PostgreSQL"},
	{`VeriStrong/history/fig11/`, causal, 0, awditItself},
	{`PolySIHistories/fig`, causal, 0, awditItself},
	{`PolySIHistories/fig`, sessionSI, 0, benchmarks},
	{`VeriStrong/history/fig`, sessionSI, 0, benchmarks},
	{`VeriStrong/history/fig(5|10|11/ser|13)`, sessionSerializable, 0, benchmarks},
}
