package try

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/sequitur-kv/sequitur/internal/base/words"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
	"github.com/sequitur-kv/sequitur/netsim/program/gotest"
)

const testUsage = `usage: try test [packages] [flags]

try test finds out why a test is flaky. It runs your unmodified tests repeatedly in a simulator, and delays a different
goroutine in each run. For each test that fails, it reports the goroutine, the line, the shortest delay that causes the
failure, and where the test should have waited.

Examples:
  try test ./...
  try test -run TestStop -race ./server

Exit codes:
  0  no failure was found
  1  a test fails, in some runs or in all
  2  invalid usage or a build error
  3  nothing was tested

Flags:
`

// flakyTestCommand is one invocation of "try test".
type flakyTestCommand struct {
	serviceCommand // used only for output
	patterns       []string

	runPattern, tags           string
	short, race                bool
	verbose                    bool
	runs                       int
	limit                      time.Duration
	maxDelay, simulatedTimeout time.Duration
	again                      replayRunFlag
	saveRuns, onlySavedRuns    bool
	since                      string

	result testReport
}

// parseArgs parses the flags of "try test". They resemble those of go test, and may appear before or after the
// packages.
func (t *flakyTestCommand) parseArgs(args []string, stderr io.Writer) error {
	flags := flag.NewFlagSet("try test", flag.ContinueOnError)
	flags.SetOutput(io.Discard)
	flags.StringVar(&t.runPattern, "run", "", "run only the tests that match `REGEXP`")
	flags.StringVar(&t.tags, "tags", "", "build `TAGS`, as for go build")
	flags.BoolVar(&t.short, "short", false, "make testing.Short report true")
	flags.BoolVar(&t.race, "race", false, "enable the race detector")
	flags.BoolVar(&t.verbose, "v", false, "also list the tests that pass")
	flags.BoolVar(&t.json, "json", false, "print the result as JSON")
	flags.IntVar(&t.runs, "count", 0, "maximum number of `RUNS` per test (default: a few for each point where a goroutine can be delayed)")
	flags.DurationVar(&t.limit, "for", time.Minute, "`TIME` limit for each package, excluding compilation")
	flags.DurationVar(&t.maxDelay, "late", 500*time.Millisecond, "maximum `TIME` by which a goroutine is delayed")
	flags.DurationVar(&t.simulatedTimeout, "timeout", 590*time.Second, "limit on the simulated `TIME` of one run; at most the default")
	flags.BoolVar(&t.saveRuns, "keep", false, "save failing runs in "+savedRunsFile+", and generate a test that replays them")
	flags.BoolVar(&t.onlySavedRuns, "kept", false, "run only the tests with failures saved by -keep, starting with the saved runs")
	flags.StringVar(&t.since, "since", "", "run only the tests that changed since `COMMIT`, or whose package did")
	flags.Var(&t.again, "again", "replay a failing `RUN` from a report; if it passes, search for other failures")
	for len(args) > 0 {
		switch err := flags.Parse(args); {
		case errors.Is(err, flag.ErrHelp):
			_, _ = io.WriteString(stderr, testUsage)
			flags.SetOutput(stderr)
			flags.PrintDefaults()
			return exitError(exitHolds)
		case err != nil:
			return fmt.Errorf("test: %w; run 'try test -h' to list the flags", err)
		}
		if args = flags.Args(); len(args) > 0 {
			t.patterns, args = append(t.patterns, args[0]), args[1:]
		}
	}
	if len(t.patterns) == 0 {
		t.patterns = []string{"."}
	}
	if t.runs < 0 {
		return fmt.Errorf("test: -count must not be negative, got %d", t.runs)
	}
	if t.simulatedTimeout <= 0 || t.simulatedTimeout > 590*time.Second || t.maxDelay <= 0 || t.limit <= 0 {
		return fmt.Errorf("test: the flags -timeout, -late and -for must be positive, and -timeout at most 590s; got -timeout=%v, -late=%v and -for=%v", t.simulatedTimeout, t.maxDelay, t.limit)
	}
	return nil
}

// runTests implements "try test".
func runTests(ctx context.Context, args []string, c console) error {
	t := flakyTestCommand{serviceCommand: serviceCommand{console: c}}
	if err := t.parseArgs(args, t.progress); err != nil {
		return err
	}
	packages, err := gotest.ListPackages(ctx, t.tags, t.patterns...)
	if err != nil {
		return err
	}
	var since changedLineRanges
	if t.since != "" {
		if since, err = changedLinesSince(ctx, t.since); err != nil {
			return err
		}
	}
	for i := range packages {
		p := &packages[i]
		if i == 0 || p.Root != packages[i-1].Root {
			t.collectFileSecrets(p.Root)
		}
		t.secrets.MarkPublic(p.ImportPath)
		c, err := t.selectTests(p, since)
		if err != nil {
			return err
		}
		if c == nil || ctx.Err() != nil {
			continue
		}
		r := t.testPackage(ctx, p, c)
		r.sortTests()
		t.result.Packages = append(t.result.Packages, r)
		t.printPackage(&r)
		if t.saveRuns {
			if err := t.saveFailingRuns(p, r.Tests); err != nil {
				return fmt.Errorf("-keep: %w", err)
			}
		}
	}
	return t.printVerdict()
}

// testSelection specifies which tests of a package to run: those named by the keys of only, or all tests if only is
// nil. A non-nil map value is a saved failing run of that test, which is replayed first.
type testSelection struct{ only map[string]*gotest.Run }

// selectTests returns the tests of p to run, or nil if there are none.
func (t *flakyTestCommand) selectTests(p *gotest.Package, since changedLineRanges) (*testSelection, error) {
	if t.onlySavedRuns {
		runs, err := readSavedRuns(p.Dir)
		if err != nil || len(runs) == 0 {
			return nil, err
		}
		return &testSelection{runs}, nil
	}
	if since == nil {
		return &testSelection{}, nil
	}
	names, all := since.changedTests(p)
	if all {
		return &testSelection{}, nil
	}
	if len(names) == 0 {
		return nil, nil
	}
	c := testSelection{map[string]*gotest.Run{}}
	for _, name := range names {
		c.only[name] = nil
	}
	return &c, nil
}

// testPackage builds a package and searches its tests for failures.
func (t *flakyTestCommand) testPackage(ctx context.Context, p *gotest.Package, c *testSelection) (r packageReport) {
	begin := time.Now()
	r.Package = p.ImportPath
	step := t.startProgress("compiling the tests of " + p.ImportPath)
	defer step.end()
	flags := []string{"-tags", t.tags}
	if t.race {
		flags = append(flags, "-race")
	}
	suite, err := gotest.Build(ctx, *p, flags...)
	if err == nil {
		suite.Short, suite.Limit, suite.Done = t.short, netsim.Time(t.simulatedTimeout), ctx.Done()
		r.Compiled = time.Since(begin).Seconds()
		begin = time.Now()
		r.Tests, err = t.searchForFailures(ctx, suite, c, step)
	}
	if err != nil {
		r.Error = strings.TrimSpace(strings.TrimPrefix(stripProgramRestartHint(err.Error()), "compile: "))
	}
	r.Seconds = time.Since(begin).Seconds()
	return r
}

// orderTimeDivisor determines the share of a package's time limit (1/orderTimeDivisor) that is reserved for finding
// failures that depend on the order of the tests.
const orderTimeDivisor = 5

// searchForFailures runs the tests of a package round-robin on all processors, until nothing is left to try or the time
// is up.
func (t *flakyTestCommand) searchForFailures(ctx context.Context, suite *gotest.Suite, c *testSelection, step *progressLine) ([]gotest.Result, error) {
	names, err := suite.TestNames(t.runPattern)
	if c.only != nil {
		names = slices.DeleteFunc(names, func(name string) bool { _, wanted := c.only[name]; return !wanted })
	}
	if err != nil || len(names) == 0 {
		return nil, err
	}
	parent := ctx
	ctx, cancel := context.WithTimeout(ctx, t.limit-t.limit/orderTimeDivisor)
	defer cancel()
	options := gotest.SearchOptions{Runs: t.runs, Latest: netsim.Time(t.maxDelay), Again: t.again.run, Races: t.race}
	step.setText("%s: %s with late goroutines", suite.Package.ImportPath, words.Counted(len(names), "test"))
	turns := make(chan *gotest.DelaySearch, len(names)) // sends never block
	all := make([]*gotest.DelaySearch, len(names))
	for i, name := range names {
		own := options
		if run := c.only[name]; run != nil {
			own.Again = run
		}
		if all[i], err = suite.NewDelaySearch(name, t.runPattern, own); err != nil {
			return nil, err
		}
		turns <- all[i]
	}
	var left = make(chan int, 1)
	left <- len(names)
	work := func() {
		for x := range turns {
			if x.Step(ctx) {
				turns <- x
				continue
			}
			n := <-left - 1
			left <- n
			step.setText("%s: %d of %d tests are done", suite.Package.ImportPath, len(names)-n, len(names))
			if n == 0 {
				close(turns)
			}
		}
	}
	done := make(chan struct{})
	for range runtime.GOMAXPROCS(0) {
		go func() { work(); done <- struct{}{} }()
	}
	for range runtime.GOMAXPROCS(0) {
		<-done
	}
	results := make([]gotest.Result, len(names))
	for i, x := range all {
		results[i] = x.Result()
	}
	if t.runs == 1 || c.only != nil || t.again.run != nil {
		return results, nil
	}
	step.setText("%s: the tests in other orders", suite.Package.ImportPath)
	return results, t.findOrderDependencies(parent, suite, results)
}

// findOrderDependencies runs the passing tests in one process, and adds any failures that depend on their order to
// results.
func (t *flakyTestCommand) findOrderDependencies(ctx context.Context, suite *gotest.Suite, results []gotest.Result) error {
	ctx, cancel := context.WithTimeout(ctx, t.limit/orderTimeDivisor)
	defer cancel()
	var hold, broken []string
	for i := range results {
		switch r := &results[i]; {
		case r.Verdict == gotest.Passes:
			hold = append(hold, r.Test)
		case r.Verdict == gotest.Fails && r.Finding == nil && !r.First.Over && !r.First.Race:
			broken = append(broken, r.Test)
		}
	}
	pass, err := suite.FindTestsThatNeedOthers(ctx, hold, broken)
	if err != nil {
		return err
	}
	found, err := suite.FindOrderDependentFailures(ctx, hold)
	for i := range results {
		results[i].Needs = slices.Contains(pass, results[i].Test)
		if f := found[results[i].Test]; f != nil {
			results[i].Verdict, results[i].Finding = f.Outcome.Verdict, f
		}
	}
	return err
}

// printVerdict prints the overall verdict of "try test", and returns an error that carries the corresponding exit code.
func (t *flakyTestCommand) printVerdict() error {
	code := t.result.setVerdict()
	if t.since != "" && len(t.result.Packages) == 0 {
		t.result.Verdict = lab.Holds.String()
		t.printLine("holds", "no test has changed since %s", t.since)
		code = exitHolds
	}
	if t.json {
		return t.printJSONResult(&t.result, code)
	}
	if code == exitUndecided {
		t.printLine("warning", "no test ran in %s", strings.Join(t.patterns, " "))
	}
	if code == exitHolds {
		return nil
	}
	return exitError(code)
}

// setVerdict sets the overall result of "try test" in the report, and returns the corresponding exit code.
func (r *testReport) setVerdict() int {
	ran, code := false, exitUndecided
	for _, p := range r.Packages {
		if p.Error != "" {
			code = exitUsage
		}
		for _, x := range p.Tests {
			ran = ran || x.Verdict != gotest.Unable && x.Verdict != gotest.Untried
			if x.Verdict == gotest.Fails || x.Verdict == gotest.Hangs {
				r.Verdict = lab.Violated.String()
				return exitViolated
			}
		}
	}
	if r.Verdict = lab.Undecided.String(); ran && code != exitUsage {
		r.Verdict, code = lab.Holds.String(), exitHolds
	}
	return code
}
