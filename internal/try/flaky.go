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

It runs the tests of packages as they are, again and again in a simulated machine. Each time another goroutine is late. It says
which tests fail then, who was late, by how little, and who did not wait.

  try test ./...
  try test -run TestStop -race ./server

Exit codes: 0 all held; 1 a test fails, now and then or always; 2 bad usage, or it does not build; 3 nothing was tested.

`

// testCommand is one invocation of "try test".
type testCommand struct {
	trial    // used only for output
	patterns []string

	run, tags       string
	short, race     bool
	verbose         bool
	runs            int
	limit           time.Duration
	late, simulated time.Duration
	again           runFlag
	keeps, kept     bool
	since           string

	result testReport
}

// parse parses the flags. They resemble those of go test, and may appear before or after packages.
func (t *testCommand) parse(args []string, stderr io.Writer) error {
	flags := flag.NewFlagSet("try test", flag.ContinueOnError)
	flags.SetOutput(io.Discard)
	flags.StringVar(&t.run, "run", "", "only the tests that this `REGEXP` names")
	flags.StringVar(&t.tags, "tags", "", "build `TAGS`")
	flags.BoolVar(&t.short, "short", false, "tell the tests that time is short")
	flags.BoolVar(&t.race, "race", false, "look for data races, too")
	flags.BoolVar(&t.verbose, "v", false, "name the tests that hold, too")
	flags.BoolVar(&t.json, "json", false, "print the result as JSON")
	flags.IntVar(&t.runs, "count", 0, "the most `RUNS` of each test (default: some for each place where a goroutine can be late)")
	flags.DurationVar(&t.limit, "for", time.Minute, "the longest `TIME` for each package, without its compilation")
	flags.DurationVar(&t.late, "late", 500*time.Millisecond, "how late a goroutine may be, as a `TIME`")
	flags.DurationVar(&t.simulated, "timeout", 590*time.Second, "the longest `TIME` of a run, which is simulated; at most the default")
	flags.BoolVar(&t.keeps, "keep", false, "keep the failures in "+keptRuns+", with a test that repeats them")
	flags.BoolVar(&t.kept, "kept", false, "only the tests whose failures are kept, beginning with those runs")
	flags.StringVar(&t.since, "since", "", "only tests that have changed since this `COMMIT`, or whose package has")
	flags.Var(&t.again, "again", "a `RUN` that failed, as this command printed it; if it holds now, others follow")
	for len(args) > 0 {
		switch err := flags.Parse(args); {
		case errors.Is(err, flag.ErrHelp):
			_, _ = io.WriteString(stderr, testUsage)
			flags.SetOutput(stderr)
			flags.PrintDefaults()
			return exitError(exitHolds)
		case err != nil:
			return fmt.Errorf("test: %w; try test -h lists the flags", err)
		}
		if args = flags.Args(); len(args) > 0 {
			t.patterns, args = append(t.patterns, args[0]), args[1:]
		}
	}
	if len(t.patterns) == 0 {
		t.patterns = []string{"."}
	}
	if t.runs < 0 {
		return errors.New("test: -count is a number of runs")
	}
	if t.simulated <= 0 || t.simulated > 590*time.Second || t.late <= 0 || t.limit <= 0 {
		return errors.New("test: -timeout, -late and -for are times above zero, and -timeout at most 590s")
	}
	return nil
}

// runTests implements "try test".
func runTests(ctx context.Context, args []string, c console) error {
	t := testCommand{trial: trial{console: c}}
	if err := t.parse(args, t.progress); err != nil {
		return err
	}
	packages, err := gotest.List(ctx, t.tags, t.patterns...)
	if err != nil {
		return err
	}
	var since changes
	if t.since != "" {
		if since, err = changedSince(ctx, t.since); err != nil {
			return err
		}
	}
	for i := range packages {
		p := &packages[i]
		if i == 0 || p.Root != packages[i-1].Root {
			t.collectFiles(p.Root)
		}
		t.secrets.Public(p.ImportPath)
		c, err := t.choose(p, since)
		if err != nil {
			return err
		}
		if c == nil || ctx.Err() != nil {
			continue
		}
		r := t.test(ctx, p, c)
		r.sort()
		t.result.Packages = append(t.result.Packages, r)
		t.printPackage(&r)
		if t.keeps {
			if err := t.keep(p, r.Tests); err != nil {
				return fmt.Errorf("-keep: %w", err)
			}
		}
	}
	return t.conclude()
}

// testSelection selects the tests of a package: the keys of only, or all tests if it is nil. A non-nil run is tried
// first for its test.
type testSelection struct{ only map[string]*gotest.Run }

// choose returns the tests of p to run, or nil if there are none.
func (t *testCommand) choose(p *gotest.Package, since changes) (*testSelection, error) {
	if t.kept {
		runs, err := readKeptRuns(p.Dir)
		if err != nil || len(runs) == 0 {
			return nil, err
		}
		return &testSelection{runs}, nil
	}
	if since == nil {
		return &testSelection{}, nil
	}
	names, all := since.tests(p)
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

// test builds a package and searches its tests for failures.
func (t *testCommand) test(ctx context.Context, p *gotest.Package, c *testSelection) (r packageReport) {
	begin := time.Now()
	r.Package = p.ImportPath
	step := t.step("compiling the tests of " + p.ImportPath)
	defer step.end()
	flags := []string{"-tags", t.tags}
	if t.race {
		flags = append(flags, "-race")
	}
	suite, err := gotest.Build(ctx, *p, flags...)
	if err == nil {
		suite.Short, suite.Limit, suite.Done = t.short, netsim.Time(t.simulated), ctx.Done()
		r.Compiled = time.Since(begin).Seconds()
		begin = time.Now()
		r.Tests, err = t.search(ctx, suite, c, step)
	}
	if err != nil {
		r.Error = strings.TrimSpace(strings.TrimPrefix(stripAPIAdvice(err.Error()), "compile: "))
	}
	r.Seconds = time.Since(begin).Seconds()
	return r
}

// orderShare reserves 1/orderShare of a package's time for running its tests together.
const orderShare = 5

// search runs the tests of a package round-robin on all processors, until nothing is left to try or the time is up.
func (t *testCommand) search(ctx context.Context, suite *gotest.Suite, c *testSelection, step *step) ([]gotest.Result, error) {
	names, err := suite.Tests(t.run)
	if c.only != nil {
		names = slices.DeleteFunc(names, func(name string) bool { _, wanted := c.only[name]; return !wanted })
	}
	if err != nil || len(names) == 0 {
		return nil, err
	}
	parent := ctx
	ctx, cancel := context.WithTimeout(ctx, t.limit-t.limit/orderShare)
	defer cancel()
	options := gotest.Options{Runs: t.runs, Latest: netsim.Time(t.late), Again: t.again.run, Races: t.race}
	step.next("%s: %s with late goroutines", suite.Package.ImportPath, words.Counted(len(names), "test"))
	turns := make(chan *gotest.Search, len(names)) // sends never block
	all := make([]*gotest.Search, len(names))
	for i, name := range names {
		own := options
		if run := c.only[name]; run != nil {
			own.Again = run
		}
		if all[i], err = suite.Search(name, t.run, own); err != nil {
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
			step.next("%s: %d of %d tests are done", suite.Package.ImportPath, len(names)-n, len(names))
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
	step.next("%s: the tests in other orders", suite.Package.ImportPath)
	return results, t.runTogether(parent, suite, results)
}

// runTogether runs the passing tests in one process, and adds any failures that depend on their order to results.
func (t *testCommand) runTogether(ctx context.Context, suite *gotest.Suite, results []gotest.Result) error {
	ctx, cancel := context.WithTimeout(ctx, t.limit/orderShare)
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
	pass, err := suite.Needs(ctx, hold, broken)
	if err != nil {
		return err
	}
	found, err := suite.Orders(ctx, hold)
	for i := range results {
		results[i].Needs = slices.Contains(pass, results[i].Test)
		if f := found[results[i].Test]; f != nil {
			results[i].Verdict, results[i].Finding = f.Outcome.Verdict, f
		}
	}
	return err
}

// conclude prints the verdict.
func (t *testCommand) conclude() error {
	code := t.result.conclude()
	if t.since != "" && len(t.result.Packages) == 0 {
		t.result.Verdict = lab.Holds.String()
		t.printLine("holds", "no test has changed since %s", t.since)
		code = exitHolds
	}
	if t.json {
		return t.encode(&t.result, code)
	}
	if code == exitUndecided {
		t.printLine("warning", "no test ran in %s", strings.Join(t.patterns, " "))
	}
	if code == exitHolds {
		return nil
	}
	return exitError(code)
}

// conclude sets the verdict, and returns the exit code for it.
func (r *testReport) conclude() int {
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
