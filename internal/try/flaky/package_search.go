package flaky

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/sequitur-kv/sequitur/internal/base/words"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/program/gotest"
)

const (
	// togetherShare reserves 1/togetherShare of a package's time limit for running its tests together.
	togetherShare = 5
	// The tests without goroutines share sequentialSeeds seeds, but each gets at least minSequentialSeeds. They get more
	// when they run together, which is cheaper.
	sequentialSeeds, minSequentialSeeds = 3000, 30
)

// packageSearch is the state of testing one package.
type packageSearch struct {
	*command
	pkg       *gotest.Package
	only      selection
	result    *packageReport
	nativeLog *packageLog // empty with -native=false
	suite     *gotest.Suite
	progress  func(format string, args ...any)

	mutex   sync.Mutex // serializes publish
	stopped bool       // by -failfast
	stop    func()
}

// testPackage tests the selected tests of a package, and prints their results.
func (c *command) testPackage(ctx context.Context, p *gotest.Package) error {
	only, err := c.selectTests(ctx, p)
	if err != nil || only != nil && len(only) == 0 {
		return err
	}
	s := packageSearch{command: c, pkg: p, only: only, result: &packageReport{Package: p.ImportPath}, nativeLog: testLog{}.of("")}
	c.report.Packages = append(c.report.Packages, s.result)
	c.printEvents(event{Action: "start", Package: p.ImportPath})
	var endProgress func()
	s.progress, endProgress = c.StartProgress("go test " + p.ImportPath)
	if err := s.runStages(ctx); err != nil {
		s.result.Error, s.result.Tests = errorText(err), slices.DeleteFunc(s.result.Tests, func(t *testReport) bool { return !t.published })
	}
	endProgress()
	c.printPackage(s.result)
	if c.keep {
		if err := c.saveFailingRuns(p, s.result.Tests); err != nil {
			return fmt.Errorf("-keep: %w", err)
		}
	}
	return nil
}

func errorText(err error) string {
	return strings.TrimSpace(strings.TrimPrefix(err.Error(), "compile: "))
}

func (s *packageSearch) runStages(ctx context.Context) error {
	declared, err := declaredTests(s.pkg)
	if err != nil {
		return err
	}
	if declared = s.filter(declared, s.only); s.native {
		if err := s.runNatively(ctx, declared); err != nil {
			return err
		}
	}
	s.progress("compiling the tests of %s", s.pkg.ImportPath)
	begin := time.Now()
	simulated, buildErr := s.build(ctx)
	if buildErr != nil && len(s.nativeLog.tests) == 0 {
		return buildErr
	}
	s.result.Compiled, begin = time.Since(begin).Seconds(), time.Now()
	if runnable := s.listTests(declared, simulated, buildErr); len(runnable) > 0 {
		if err := s.search(ctx, runnable, simulated); err != nil {
			return err
		}
	}
	for _, t := range s.result.Tests {
		if s.result.Runs += t.Runs; !t.published {
			s.setStatus(ctx, t)
			s.publish(t)
		}
	}
	s.reportFailureOutsideTests()
	s.result.Seconds = time.Since(begin).Seconds()
	return buildErr
}

// build compiles the package for the simulator, and returns the tests in the binary.
func (s *packageSearch) build(ctx context.Context) ([]string, error) {
	suite, err := gotest.Build(ctx, *s.pkg, s.buildFlags(s.race)...)
	if err != nil {
		return nil, err
	}
	suite.Short, suite.Skip, suite.Parallel, suite.Args = s.short, s.skip, s.parallel, s.args
	suite.Env, suite.Servers, suite.Done = os.Environ(), s.servers, ctx.Done()
	if s.timeout > 0 {
		suite.Limit = min(suite.Limit, netsim.Time(s.timeout))
	}
	s.suite = suite
	return suite.TestNames("")
}

// listTests creates a report for each selected test, and returns those that the simulator can run.
func (s *packageSearch) listTests(declared, simulated []string, buildErr error) (runnable []*testReport) {
	for _, name := range s.filter(withoutDuplicates(slices.Concat(declared, simulated, slices.Sorted(maps.Keys(s.only)))), s.only) {
		t := &testReport{Result: gotest.Result{Test: name, Verdict: gotest.Unable}, Native: s.nativeLog.result(name)}
		if s.Secrets.MarkPublic(name); t.Native == actionFail {
			t.NativeMessage = s.nativeLog.message(name)
		}
		switch {
		case t.Native == actionSkip:
			t.Verdict, t.Reason = gotest.Skipped, s.nativeLog.message(name)
		case buildErr != nil:
			t.Reason = "the package does not run in the simulator"
		case slices.Contains(simulated, name):
			runnable = append(runnable, t)
		case slices.Contains(declared, name):
			t.Reason = "missing from the simulated test binary, because of a build constraint or TestMain"
		default:
			t.Reason = "the package has no such test; check the commit and -tags"
		}
		s.result.Tests = append(s.result.Tests, t)
	}
	return runnable
}

// search searches each test alone, and then the passing tests together.
func (s *packageSearch) search(ctx context.Context, tests []*testReport, simulated []string) error {
	ctx, s.stop = context.WithTimeout(ctx, s.limit)
	defer s.stop()
	options := gotest.SearchOptions{
		Runs: s.runs, Latest: netsim.Time(s.maxDelay), Races: s.race, Leaks: s.leaks,
		Seeds: max(minSequentialSeeds, sequentialSeeds/len(tests)), FixedOrder: s.shuffle != "on",
	}
	options.Shuffle, _ = strconv.ParseInt(s.shuffle, 10, 64) // on and off begin with 0, the source order
	if s.redJob != nil && !options.FixedOrder {
		options.Shuffle = s.redJob.of(s.pkg.ImportPath).shuffle
	}
	aloneCtx, cancel := context.WithTimeout(ctx, s.limit-s.limit/togetherShare)
	defer cancel()
	if err := s.searchAlone(aloneCtx, tests, options); err != nil {
		return err
	}
	s.progress("%s: running the tests together", s.pkg.ImportPath)
	err := s.searchTogether(ctx, tests, simulated, options)
	s.result.Unfinished = !s.stopped && (ctx.Err() != nil || slices.ContainsFunc(tests, func(t *testReport) bool { return t.Unfinished }))
	if ctx.Err() != nil {
		return nil // the results so far stand
	}
	return err
}

// searchAlone searches each test on its own, and publishes each finding as soon as its search ends.
func (s *packageSearch) searchAlone(ctx context.Context, tests []*testReport, options gotest.SearchOptions) error {
	var queue searchQueue
	for _, t := range tests {
		options.Again = cmp.Or(s.only[t.Test], s.again.run)
		search, err := s.suite.NewDelaySearch(t.Test, s.run, options)
		if err != nil {
			return err
		}
		queue.push(&searchJob{test: t, search: search})
	}
	s.progress("%s: searching %s", s.pkg.ImportPath, words.Counted(len(tests), "test"))
	var done atomic.Int64
	var workers sync.WaitGroup
	for range min(s.workers, len(tests)) {
		workers.Go(func() {
			for j := queue.pop(); j != nil; j = queue.pop() {
				if j.steps++; j.search.Step(ctx) {
					queue.push(j)
					continue
				}
				if j.test.Result = j.search.Result(); j.test.isFinding() {
					s.setStatus(ctx, j.test)
					s.publish(j.test)
				}
				s.progress("%s: %d of %d tests are done", s.pkg.ImportPath, done.Add(1), len(tests))
			}
		})
	}
	workers.Wait()
	return nil
}

// searchTogether looks for tests that fail or pass only in the company of others.
func (s *packageSearch) searchTogether(ctx context.Context, tests []*testReport, simulated []string, options gotest.SearchOptions) error {
	var passing []gotest.Result
	var passingNames, failingNames []string
	for _, t := range tests {
		switch {
		case t.Verdict == gotest.Passes:
			passing = append(passing, t.Result)
		case t.Verdict == gotest.Fails && !t.published:
			failingNames = append(failingNames, t.Test)
		}
	}
	if len(passing)+len(failingNames) == 0 || ctx.Err() != nil {
		return nil
	}
	passing = append(passing, s.companions(ctx, simulated)...)
	for i := range passing {
		passingNames = append(passingNames, passing[i].Test)
	}
	found, runs, err := s.suite.SearchTogether(ctx, passing, s.run, options)
	if s.result.Runs += runs; err != nil {
		return err
	}
	dependent, err := s.suite.FindTestsThatNeedOthers(ctx, passingNames, failingNames)
	for _, t := range tests {
		t.Needs = slices.Contains(dependent, t.Test) && !(s.native && s.passesNativelyAlone(ctx, t.Test))
		if f := found[t.Test]; f != nil && !s.isRefutedNatively(context.WithoutCancel(ctx), f) {
			t.Verdict, t.Finding = f.Outcome.Verdict, f
		}
	}
	return err
}

// companions returns the passing tests that -from did not select, because one of them may have caused a failure.
func (s *packageSearch) companions(ctx context.Context, simulated []string) (passing []gotest.Result) {
	if s.redJob == nil || s.only == nil {
		return nil
	}
	for _, name := range s.filter(simulated, nil) {
		if _, selected := s.only[name]; selected || ctx.Err() != nil {
			continue
		}
		if o, err := s.suite.Run(gotest.NarrowPattern(s.run, name), gotest.Run{Seed: 1}); err == nil && o.Verdict == gotest.Passes {
			passing = append(passing, gotest.Result{Test: name, First: o})
		}
	}
	return passing
}

// publish completes the report of a test that has its status, and prints it.
func (s *packageSearch) publish(t *testReport) {
	s.addCommands(t)
	s.mutex.Lock()
	defer s.mutex.Unlock()
	t.published, t.Accepted = true, t.isFailure() && (s.accept || s.accepted.has(s.pkg.ImportPath, t))
	if cause := t.causeID(); cause != "" && !t.Accepted {
		cause = s.pkg.ImportPath + " " + cause
		if t.SameAs = s.causes[cause]; t.SameAs == "" {
			s.causes[cause] = t.Test
		}
	}
	s.printTest(s.pkg.ImportPath, t)
	if s.failFast && t.failsJob() && s.stop != nil {
		s.stopped = true
		s.stop()
	}
}
