package suite

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/sequitur-kv/sequitur/internal/test/load"
	"github.com/sequitur-kv/sequitur/internal/test/nodeproc"
	"github.com/sequitur-kv/sequitur/internal/test/ports"
	"github.com/sequitur-kv/sequitur/internal/tools/checkout"
)

// systemColumn identifies one of the compared systems, such as Sequitur, etcd or Redis. It is also that system's column
// in the results table.
type systemColumn int

const (
	colNone systemColumn = iota
	colCeiling
	colTree
	colBase
	colEtcd
	colRedis
	numColumns
)

// benchmarkRow is one benchmark of the comparison table. Several systems run it in alternating rounds.
type benchmarkRow struct {
	name     string
	columns  []systemColumn
	schedule roundSchedule
	setup    func(*systemUnderTest) (roundFunc, error) // starts the system of one column
	lines    []reportedMetric                          // one for each result of a round
}

// roundSchedule selects how many measurement rounds a benchmark runs, and how long each one lasts.
type roundSchedule int

const (
	normalRounds roundSchedule = iota // as many rounds, and as long, as the flags specify
	longRounds                        // half as many, but longer, for results that need many samples
	singleRound                       // one round, without a warm-up
)

// longRoundFactor is how many times longer than normal a measurement round lasts in benchmarks that use longRounds.
const longRoundFactor = 4

// roundFunc runs one round: it measures a system for about the given time.
type roundFunc func(time.Duration) (roundResult, error)

// roundResult holds the values measured for one system in one round of a benchmark.
type roundResult struct {
	values   []float64
	done     int // successful operations; 0 if not counted
	rejected int // rejected operations, which values does not include
}

func throughputResult(counts load.Counts) roundResult {
	return roundResult{values: []float64{counts.PerSecond()}, done: counts.Total()}
}

// tableCell holds the results of all rounds of one benchmark on one system.
type tableCell struct {
	rounds     []roundResult
	serverTime time.Duration // processor time of the servers in these rounds
	missing    bool          // the system is not installed
	err        error
}

// benchmarkRowResults is a benchmark together with its results for each system. The entry in cells is nil for a system
// that does not run this benchmark.
type benchmarkRowResults struct {
	benchmarkRow
	cells [numColumns]*tableCell
}

// systemUnderTest is one system, such as Sequitur or etcd, while it runs one benchmark. It owns its processes and its
// temporary directory.
type systemUnderTest struct {
	options   // with this system's own kvnode binary and scratch directory
	column    systemColumn
	tree      string // source directory, for colTree and colBase
	processes []*nodeproc.Process
	cluster   *cluster // nil for other systems
	cleanups  []func()
}

// onCleanup registers a function to run when the benchmark ends. The functions run in reverse order of registration.
func (sys *systemUnderTest) onCleanup(cleanup func()) { sys.cleanups = append(sys.cleanups, cleanup) }

func (sys *systemUnderTest) cleanup() {
	for _, cleanup := range slices.Backward(sys.cleanups) {
		cleanup()
	}
}

// useOwnDirectory replaces sys.scratch with a new subdirectory, which is removed when the benchmark ends.
func (sys *systemUnderTest) useOwnDirectory(name string) error {
	dir, err := os.MkdirTemp(sys.scratch, name)
	if err == nil {
		sys.scratch = dir
		sys.onCleanup(func() { _ = os.RemoveAll(dir) }) // runBenchmark tries again and reports any error
	}
	return err
}

// reserveAddresses returns n addresses that stay reserved until the benchmark ends.
func (sys *systemUnderTest) reserveAddresses(n int) ([]string, error) {
	addresses, release, err := ports.Reserve(n)
	if err == nil {
		sys.onCleanup(release)
	}
	return addresses, err
}

// startProcess starts a server, which is killed when the benchmark ends.
func (sys *systemUnderTest) startProcess(program string, args ...string) error {
	p, err := startServerProcess(sys.ctx, sys.launch, sys.scratch, program, args...)
	if err != nil {
		return err
	}
	sys.processes = append(sys.processes, p)
	sys.onCleanup(p.Kill)
	return nil
}

func (sys *systemUnderTest) startCluster(nodes, shards int, durable bool) (*cluster, error) {
	o := sys.options
	o.data = ""
	if durable {
		o.data = sys.scratch
	}
	s, err := startCluster(o, nodes, shards)
	if err != nil {
		return nil, err
	}
	sys.cluster = s
	sys.processes = s.Nodes
	sys.onCleanup(s.stop)
	return s, nil
}

// connect opens a connection to address, which is closed when the benchmark ends.
func (sys *systemUnderTest) connect(address string) (*rawClient, error) {
	c, err := connect(address, nil)
	if err == nil {
		sys.onCleanup(func() { c.conn.Close() })
	}
	return c, err
}

// comparisonTable runs the benchmarks on every system, and prints the results side by side.
type comparisonTable struct {
	options
	trees    [numColumns]string // source directories of colTree and colBase
	kvnodes  [numColumns]string // their kvnode binaries
	progress io.Writer
}

// printTable runs the benchmarks named in o.rows, or all if it is empty, and prints the results as a Markdown table.
func printTable(o options, w io.Writer) error {
	rows, err := selectBenchmarkRows(o.rows)
	if err != nil {
		return err
	}
	t := &comparisonTable{options: o, progress: os.Stderr}
	t.kvnodes[colTree] = o.kvnode
	if t.trees[colTree], err = moduleRoot(o.ctx); err != nil {
		return err
	}
	if o.base == "" || !hasColumn(rows, colBase) {
		return t.measureAndPrint(rows, w)
	}
	fmt.Fprintf(t.progress, "building %s\n", o.base)
	return checkout.WithTree(o.ctx, o.base, func(tree string) error {
		t.trees[colBase] = tree
		t.kvnodes[colBase] = filepath.Join(o.scratch, "earlier-kvnode")
		if err := buildProgram(o.ctx, tree, "./cmd/kvnode", t.kvnodes[colBase]); err != nil {
			return err
		}
		return t.measureAndPrint(rows, w)
	})
}

func moduleRoot(ctx context.Context) (string, error) {
	text, err := commandOutput(newInterruptibleCommand(ctx, "go", "list", "-m", "-f", "{{.Dir}}", "github.com/sequitur-kv/sequitur"))
	return strings.TrimSpace(string(text)), err
}

// measureAndPrint runs the given benchmarks and prints the results table. It continues after a benchmark fails, and
// returns all errors.
func (t *comparisonTable) measureAndPrint(rows []benchmarkRow, w io.Writer) error {
	begin := time.Now()
	var all []benchmarkRowResults
	var failed error
	for _, r := range rows {
		m := t.measureRow(r)
		if err := t.ctx.Err(); err != nil {
			return err
		}
		for col, c := range m.cells {
			if c != nil && c.err != nil && !errors.Is(c.err, errNeedsDocker) {
				failed = errors.Join(failed, fmt.Errorf("%s, %s: %w", r.name, t.columnTitle(systemColumn(col)), c.err))
			}
		}
		all = append(all, m)
	}
	worse := t.printMarkdown(w, all)
	t.printProcessorTimes(w, all)
	t.printFootnotes(w, all, time.Since(begin))
	return cmp.Or(failed, errIfTargetMissed(worse))
}

func (t *comparisonTable) columnTitle(col systemColumn) string {
	switch col {
	case colCeiling:
		return "ceiling"
	case colBase:
		return t.base
	case colEtcd:
		return "etcd " + t.peers.EtcdVersion
	case colRedis:
		return strings.TrimSpace("Redis " + redisVersion())
	default:
		return "Sequitur"
	}
}

// measureRow runs one benchmark on each of its systems, in alternating rounds. If one system fails, the others
// continue.
func (t *comparisonTable) measureRow(r benchmarkRow) benchmarkRowResults {
	m := benchmarkRowResults{benchmarkRow: r}
	var entrants [numColumns]*systemUnderTest
	var turns [numColumns]roundFunc
	for _, col := range r.columns {
		if col == colBase && t.base == "" || col >= colEtcd && !t.rivals || col == colEtcd && t.peers == nil {
			continue
		}
		e := &systemUnderTest{options: t.options, column: col, tree: t.trees[col]}
		c := new(tableCell)
		defer e.cleanup()
		e.kvnode = t.kvnodes[col]
		if col != colTree {
			e.profile = ""
		}
		entrants[col] = e
		m.cells[col] = c
		c.missing = !isInstalled(col)
		if !c.missing {
			turns[col], c.err = e.startAndWarmUp(r)
		}
		if c.err != nil {
			fmt.Fprintf(t.progress, "%-12s %-12s %v\n", r.name, t.columnTitle(col), c.err)
		}
	}
	rounds := t.rounds
	length := t.roundTime
	switch r.schedule {
	case longRounds:
		rounds = (rounds + 1) / 2
		length = longRoundFactor * length
	case singleRound:
		rounds = 1
	default:
	}
	for round := range rounds {
		for col, c := range m.cells {
			if c != nil && !c.missing && c.err == nil {
				c.err = t.runRound(&m, entrants[col], turns[col], round, length)
			}
		}
	}
	return m
}

// startAndWarmUp starts the system and warms it up.
func (sys *systemUnderTest) startAndWarmUp(r benchmarkRow) (next roundFunc, err error) {
	if err := sys.useOwnDirectory(r.name); err != nil {
		return nil, err
	}
	if next, err = r.setup(sys); err == nil && r.schedule != singleRound {
		_, err = next(sys.roundTime)
	}
	return next, err
}

// runRound runs one round of a benchmark on one system, stores the result in m, and prints a progress line.
func (t *comparisonTable) runRound(m *benchmarkRowResults, sys *systemUnderTest, next roundFunc, round int, length time.Duration) error {
	done := func() {}
	if sys.cluster != nil {
		done = sys.cluster.startCPUProfile(sys.options, m.name, round)
	}
	servers, generator := cpuTimeOfAll(sys.processes), cpuTimeOf(os.Getpid())
	out, err := next(length)
	servers, generator = cpuTimeOfAll(sys.processes)-servers, cpuTimeOf(os.Getpid())-generator
	done()
	text := fmt.Sprintf("%-12s %-12s round %d:", m.name, t.columnTitle(sys.column), round+1)
	if err != nil {
		fmt.Fprintln(t.progress, text, err)
		return err
	}
	for i := range m.lines {
		text += " " + formatNumber(out.values[i])
	}
	if out.done > 0 {
		text += fmt.Sprintf("; CPU per request: servers %s, load generator %s", formatCPUPerRequest(servers, float64(out.done)), formatCPUPerRequest(generator, float64(out.done)))
	}
	fmt.Fprintln(t.progress, text)
	c := m.cells[sys.column]
	c.rounds, c.serverTime = append(c.rounds, out), c.serverTime+servers
	return nil
}
