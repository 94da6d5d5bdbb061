package suite

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/internal/test/nodeproc"
)

// options holds the command-line flags and other settings of a benchmark run.
type options struct {
	ctx     context.Context // canceled when the run is interrupted
	kvnode  string          // binary to measure; if empty, it is built
	peers   *Peers          // nil in the program that lacks them
	strict  bool
	durable bool
	data    string            // data directory of the nodes; if empty, they run in memory
	env     []string          // additional environment variables of the nodes
	launch  nodeproc.Launcher // starts the servers; nil means as child processes
	profile string
	heap    bool // the first node serves heap profiles

	// For throughput benchmarks.
	rounds      int
	connections int
	roundTime   time.Duration // length of each round
	only        string

	// Options for the comparison table that "make bench" prints, and for YCSB.
	rows   []string // empty means all
	rivals bool     // also measure the other stores
	scale  float64  // multiplies the records of YCSB, and the data and the outages in the rows about state transfer

	// Options for benchmarks with a fixed request rate, such as resharding.
	keys   int
	rate   int           // requests per second
	period time.Duration // length of each measured phase

	dataMiB    int    // of large values in a soak test
	baseKvnode string // binary of the release from which a soak test upgrades

	base     string      // earlier commit to compare with
	record   string      // directory for the nodes' recordings; if empty, none are made
	security credentials // credentials of the nodes
	picture  string      // output file for the charts of a soak test or of YCSB
	scratch  string      // temporary directory, removed at the end
}

const (
	ceilingCommand = "ceiling" // subcommand that runs the trivial HTTP server
	tableCommand   = "table"
	ycsbCommand    = "ycsb"
)

// errTargetMissed is returned by a benchmark whose result does not meet its performance target.
var errTargetMissed = errors.New("a benchmark result did not meet its performance target")

func errIfTargetMissed(missed bool) error {
	if missed {
		return errTargetMissed
	}
	return nil
}

// selectBenchmark declares the flags of the named benchmark and returns its function, or nil if there is none.
func (o *options) selectBenchmark(name string, flags *flag.FlagSet) func(options, io.Writer) error {
	keys := func() { flags.IntVar(&o.keys, "keys", 1_000_000, "number of keys in the cluster") }
	rate := func(usual int) { flags.IntVar(&o.rate, "rate", usual, "requests per second") }
	switch name {
	case tableCommand:
		o.addTableFlags(flags)
		return printTable
	case ycsbCommand:
		o.addYCSBFlags(flags)
		return benchYCSB
	case "":
		o.addLoadFlags(flags)
		flags.BoolVar(&o.durable, "durable", false, "store the nodes' data on disk, in a temporary directory")
		flags.StringVar(&o.only, "only", "", "measure only the workload with this name")
		return benchThroughputAgainstTrivialServer
	case "durable":
		o.durable = true
		o.addRoundFlags(flags, 7)
		flags.IntVar(&o.rate, "rate", 1000, "requests per second while read latency is measured, half of them writes; a rate that saturates the CPUs measures only queueing")
		flags.DurationVar(&o.period, "period", 2*time.Second, "duration of each measurement of read latency")
		return benchDurable
	case "restart":
		o.durable = true
		keys()
		return benchRestart
	case "reshard":
		keys()
		rate(5000)
		flags.DurationVar(&o.period, "period", 10*time.Second, "duration of the measurements before and after the reshard")
		return benchReshard
	case "listing":
		keys()
		rate(1000)
		flags.IntVar(&o.rounds, "rounds", 2, "number of listings")
		flags.DurationVar(&o.roundTime, "turn", time.Second, "duration of each period of listing, and of the pause after it")
		return benchListing
	case "deletions":
		o.heap = true
		keys()
		return benchTombstoneCollection
	case "recording":
		o.addLoadFlags(flags)
		return benchRecordingOverhead
	case "closed":
		o.addLoadFlags(flags)
		return benchSecuredCluster
	case "watchers":
		o.addLoadFlags(flags)
		flags.IntVar(&o.keys, "watchers", 10_000, "number of watchers")
		return benchWatchers
	case "earlier":
		o.addLoadFlags(flags)
		o.addBaseFlag(flags, lastRelease())
		return benchAgainstEarlierCommit
	case "simulator":
		flags.IntVar(&o.rounds, "rounds", 7, "number of rounds; the median is reported")
		o.addBaseFlag(flags, "")
		return benchSimulator
	case "lease":
		flags.DurationVar(&o.period, "for", time.Minute, "duration for each system")
		return benchLease
	case "overload":
		o.durable = true
		flags.IntVar(&o.keys, "keys", 25, "number of keys in each transaction")
		flags.IntVar(&o.connections, "connections", 4096, "highest number of clients")
		flags.DurationVar(&o.roundTime, "turn", 6*time.Second, "duration of the measurement for each number of clients")
		return benchOverload
	case "soak":
		o.durable = true
		o.addSoakFlags(flags)
		return benchSoak
	}
	return nil
}

func (o *options) addSoakFlags(flags *flag.FlagSet) {
	flags.IntVar(&o.rate, "rate", 50, "calls per second")
	flags.DurationVar(&o.period, "for", 10*time.Minute, "duration of the test, including the upgrade")
	flags.IntVar(&o.dataMiB, "data", soakDataMiB, "MiB of large values, which are written before the test begins")
	flags.StringVar(&o.picture, "picture", "soak.html", "output file for the charts")
	flags.StringVar(&o.base, "base", "", "start on this release or commit, and upgrade under load before the faults begin")
	flags.StringVar(&o.baseKvnode, "base-kvnode", "", "like -base, but start on this kvnode binary")
	flags.StringVar(&o.only, "only", "", "inject only the faults whose name contains one of these comma-separated texts")
}

func (o *options) addTableFlags(flags *flag.FlagSet) {
	o.addRoundFlags(flags, 5)
	o.addBaseFlag(flags, lastRelease())
	flags.IntVar(&o.keys, "keys", 200_000, "number of keys for the memory row; GET and PUT use at most 1,000")
	flags.BoolVar(&o.rivals, "rivals", true, "also measure etcd and Redis")
	flags.Float64Var(&o.scale, "scale", 1, "factor for the data and the outages in the rows about state transfer, cold values and many watches")
}

func (o *options) addYCSBFlags(flags *flag.FlagSet) {
	flags.IntVar(&o.rounds, "rounds", 3, "number of rounds; the median is reported")
	flags.DurationVar(&o.roundTime, "turn", 1500*time.Millisecond, "duration of each measurement")
	flags.IntVar(&o.rate, "rate", 2000, "requests per second while latency is measured")
	flags.BoolVar(&o.rivals, "rivals", true, "also measure etcd and NATS")
	flags.Float64Var(&o.scale, "scale", 1, "factor for the million records")
	flags.StringVar(&o.picture, "picture", "", "SVG file for a chart of latency against load in the first workload")
}

func (o *options) addRoundFlags(flags *flag.FlagSet, rounds int) {
	flags.IntVar(&o.rounds, "rounds", rounds, "number of rounds; the median is reported")
	flags.DurationVar(&o.roundTime, "turn", 700*time.Millisecond, "duration of each round")
}

func (o *options) addLoadFlags(flags *flag.FlagSet) {
	o.addRoundFlags(flags, 7)
	flags.IntVar(&o.connections, "connections", defaultClients, "number of concurrent connections")
}

func (o *options) addBaseFlag(flags *flag.FlagSet, base string) {
	flags.StringVar(&o.base, "base", base, "release or commit to compare with")
}

func lastRelease() string {
	before := release.Earlier()
	return before[len(before)-1].Number.String()
}

// Main runs the benchmark that the command line names, and exits. If peers is nil and the benchmark needs them, Main
// builds and runs the program that has them.
func Main(peers *Peers) {
	name, args := "", os.Args[1:]
	if len(args) > 0 && !strings.HasPrefix(args[0], "-") {
		name, args = args[0], args[1:]
	}
	switch {
	case len(args) != 1:
	case name == ceilingCommand:
		exit(runTrivialHTTPServer(args[0]))
	case name == etcdCommand && peers != nil:
		exit(serveWithConfig(peers.ServeEtcd, args[0]))
	case name == natsCommand && peers != nil:
		exit(serveWithConfig(peers.ServeNATS, args[0]))
	}
	o := options{peers: peers}
	flags := flag.NewFlagSet("bench", flag.ExitOnError)
	flags.StringVar(&o.kvnode, "kvnode", "", "kvnode binary to measure (default: build it)")
	flags.BoolVar(&o.strict, "strict", false, "exit with status 1 if a target is missed, or a row of the table is worse than -base")
	flags.StringVar(&o.profile, "profile", "", "write CPU profiles of the first node to this directory")
	measured := o.selectBenchmark(name, flags)
	if measured == nil {
		exit(fmt.Errorf("unknown benchmark %q; run 'make bench WHAT=help' to list the benchmarks", name))
	}
	for _ = flags.Parse(args); flags.NArg() > 0; _ = flags.Parse(flags.Args()[1:]) { // Parse exits on error
		o.rows = append(o.rows, flags.Arg(0))
	}
	needsPeers, err := o.validate(name, flags)
	if err != nil {
		exit(err)
	}
	o.ctx, _ = signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM) // active until the process exits
	if needsPeers && peers == nil {
		exit(runWithPeers(o.ctx, os.Args[1:]))
	}
	exit(runBenchmark(o, measured, os.Stdout))
}

// validate checks the arguments of the named benchmark, and reports whether it measures etcd or NATS.
func (o *options) validate(name string, flags *flag.FlagSet) (needsPeers bool, err error) {
	switch {
	case flags.Lookup("rounds") != nil && o.rounds < 1:
		return false, fmt.Errorf("-rounds must be positive, got %d", o.rounds)
	case name == tableCommand:
		if o.roundTime <= 0 || o.keys < 1 || o.scale <= 0 {
			return false, errors.New("-turn, -keys and -scale must be positive")
		}
		rows, err := selectBenchmarkRows(o.rows)
		return o.rivals && hasColumn(rows, colEtcd), err
	case name == ycsbCommand:
		if o.roundTime <= 0 || o.rate < 1 || o.scale <= 0 {
			return false, errors.New("-turn, -rate and -scale must be positive")
		}
		_, err := selectYCSBWorkloads(o.rows)
		return o.rivals, err
	case len(o.rows) > 0:
		return false, fmt.Errorf("unexpected argument %q", o.rows[0])
	}
	return name == "durable" || name == "lease", nil
}

func exit(err error) {
	if err == nil {
		os.Exit(0)
	}
	if !errors.Is(err, errReported) {
		fmt.Fprintln(os.Stderr, "bench:", err)
	}
	os.Exit(1)
}

// runBenchmark builds kvnode if necessary and runs a benchmark.
func runBenchmark(o options, benchmark func(options, io.Writer) error, w io.Writer) (err error) {
	if o.profile != "" {
		if err := os.MkdirAll(o.profile, 0o777); err != nil {
			return fmt.Errorf("cannot create the directory for -profile: %w", err)
		}
	}
	if o.scratch, err = os.MkdirTemp("", "bench"); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(o.scratch)) }()
	if o.kvnode == "" {
		o.kvnode = filepath.Join(o.scratch, "kvnode")
		if err := buildProgram(o.ctx, ".", "github.com/sequitur-kv/sequitur/cmd/kvnode", o.kvnode); err != nil {
			return err
		}
	}
	if o.durable {
		o.data = o.scratch
	}
	ended := make(chan error, 1)
	go func() { ended <- benchmark(o, w) }()
	select {
	case err = <-ended:
	case <-o.ctx.Done(): // the child processes are being killed
		select {
		case err = <-ended:
		case <-time.After(interruptTimeout):
		}
	}
	switch {
	case o.ctx.Err() != nil:
		return errInterrupted
	case errors.Is(err, errTargetMissed) && !o.strict:
		return nil
	}
	return err
}

// interruptTimeout is how long to wait for a benchmark to return after an interrupt has killed its child processes.
const interruptTimeout = 5 * time.Second

// The size of the cluster in the throughput and read latency benchmarks.
const (
	throughputNodes  = 6
	throughputShards = 2
)

func benchThroughputAgainstTrivialServer(o options, w io.Writer) error {
	return withCluster(o, throughputNodes, throughputShards, func(s *cluster) error {
		results, err := measureThroughputAgainstTrivialServer(o, s)
		if err != nil {
			return err
		}
		return reportThroughputAgainstTrivialServer(w, o, results)
	})
}
