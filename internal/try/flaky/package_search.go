package flaky

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/sequitur-kv/sequitur/internal/base/words"
	"github.com/sequitur-kv/sequitur/internal/try/gotest"
	"github.com/sequitur-kv/sequitur/netsim"
)

const (
	// togetherShare reserves 1/togetherShare of a package's time limit for running its tests together.
	togetherShare = 5
	// The tests without goroutines share sequentialSeeds seeds, but each gets at least minSequentialSeeds. They get more
	// when they run together, which is cheaper.
	sequentialSeeds, minSequentialSeeds = 3000, 30
	// A native repetition gets nativeRuns runs, within 1/nativeShare of the time limit. A quick test fits quickRuns times.
	nativeRuns, nativeShare, quickRuns = 500, 12, 50
	loopRuns, runsPerProcess           = 5000, 64 // for repetitions within a process; more could exhaust ports or files
	// A test whose runs cannot differ gets invariantRuns in loops, for leftover state and for code that runs only natively.
	invariantRuns = 14
	// A test that uses only the clock and the order of maps gets only the loops, for 1/shortLoopShare of their time.
	shortLoopShare = 8
)

var minNativeTime = 2 * time.Second // for a native repetition, even after a short search; tests raise it

// These are variables so that tests can share builds.
var buildSuite, buildNative = gotest.Build, gotest.BuildNative

// packageSearch is the state of testing one package.
type packageSearch struct {
	*command
	pkg       *gotest.Package
	only      selection
	result    *packageReport
	nativeLog *packageLog // empty with -native=false
	retries   sync.Map    // see canPassNatively
	guard     *repeatGuard
	sources   *sourceTree
	targets   []*target // for -from
	suite     *gotest.Suite
	binary    func() (*gotest.NativeBinary, error) // builds it on first use
	progress  func(format string, args ...any)
	testMain  *testReport // for failures outside of any test

	runsTogether int
	actionLog    string   // the value of -test.testlogfile, for the cache
	overlays     []string // the directories that the commands of the findings need

	mutex   sync.Mutex // serializes stopIfFailed
	stopped bool       // by -failfast
	stop    func()
}

// testPackage tests the selected tests of a package, and prints their results.
func (c *command) testPackage(ctx context.Context, p *gotest.Package) error {
	only, err := c.selectTests(p)
	if err != nil || only != nil && len(only) == 0 {
		return err
	}
	if cached := c.cachedResult(p); cached != nil {
		c.report.Packages = append(c.report.Packages, cached)
		c.printEvents(p.ImportPath, event{Action: "start"})
		c.printPackage(cached)
		return nil
	}
	s := packageSearch{command: c, pkg: p, only: only, result: &packageReport{Package: p.ImportPath}, nativeLog: newPackageLog()}
	s.guard, s.sources = newRepeatGuard(c.repeatAll), newSourceTree(p)
	s.testMain = &testReport{Result: gotest.Result{Test: "TestMain", Verdict: gotest.Unable}}
	dir, err := os.MkdirTemp("", "try-test-")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	if c.cache != nil {
		s.actionLog = filepath.Join(dir, "actions")
	}
	s.binary = sync.OnceValues(func() (*gotest.NativeBinary, error) {
		return buildNative(ctx, *p, dir, c.buildFlags(c.nativeRace)...)
	})
	c.report.Packages = append(c.report.Packages, s.result)
	c.printEvents(p.ImportPath, event{Action: "start"})
	var endProgress func()
	s.progress, endProgress = c.StartProgress("go test " + p.ImportPath)
	if err := s.runStages(ctx); err != nil {
		s.result.Error = strings.TrimSpace(strings.TrimPrefix(err.Error(), "compile: "))
		c.Secrets.AddOutput(s.result.Error) // the report truncates it
	}
	endProgress()
	c.accepted.markPackage(s.result, c.accept)
	c.printPackage(s.result)
	s.cacheResult(ctx)
	if c.keep {
		if err := c.saveFailingRuns(p, s.result.Tests); err != nil {
			return fmt.Errorf("-keep: %w", err)
		}
	}
	return nil
}

// runStages reports each selected test, even if it returns an error.
func (s *packageSearch) runStages(ctx context.Context) error {
	declared, err := declaredTests(s.pkg)
	var interrupted, simulated []string
	begin := time.Now()
	if declared = s.filter(declared, s.only); s.native && err == nil {
		interrupted, err = s.runNatively(ctx, declared, declared)
	}
	s.result.GoTest, begin = time.Since(begin).Seconds(), time.Now()
	if err == nil {
		s.progress("compiling the tests of %s", s.pkg.ImportPath)
		simulated, err = s.build(ctx)
		s.result.NotSimulated = err != nil && ctx.Err() == nil && (s.native || s.startsWithUnsupportedCall())
	}
	s.findTargets()
	s.result.Compiled = time.Since(begin).Seconds()
	if s.native && err == nil {
		s.guard.setRisk("", s.startupRisk())
	}
	err, begin = cmp.Or(err, s.resumeNatively(ctx, declared, interrupted)), time.Now()
	if runnable := s.listTests(declared, simulated, err); len(runnable) > 0 {
		err = s.search(ctx, runnable, simulated)
	}
	for _, t := range s.result.Tests {
		s.result.Runs += t.Runs
		s.setStatus(ctx, t)
	}
	if nativeErr := s.repeatNatively(ctx, time.Since(begin)); ctx.Err() == nil {
		err = cmp.Or(err, nativeErr)
	}
	s.judgeTargets()
	for _, t := range s.result.Tests {
		s.complete(t)
	}
	if s.checkFailureOutsideTests(ctx); !s.testMain.isFailure() && s.testMain.Logged == nil {
		s.testMain.Status, s.testMain.Reason = statusNotTested, strings.Join(s.testMain.Notes, "\n")
	}
	if s.complete(s.testMain); s.testMain.isFailure() || s.testMain.Reason != "" || s.testMain.Logged != nil {
		s.result.Tests = append(s.result.Tests, s.testMain)
	}
	s.addCommands()
	s.result.Seconds = time.Since(begin).Seconds()
	return err
}

// repeatNatively runs the native stages after a search of the given duration.
func (s *packageSearch) repeatNatively(ctx context.Context, searched time.Duration) error {
	s.progress("%s: repeating the tests natively", s.pkg.ImportPath)
	s.checkJointEffects(ctx)
	limit := min(s.limit/nativeShare, minNativeTime+searched/4)
	fresh := gotest.Repetition{Runs: cmp.Or(s.runs, nativeRuns), For: limit}
	isQuick := func(t *testReport) bool { return s.nativeLog.elapsed(t.Test) < limit/quickRuns }
	isRandom := func(t *testReport) bool {
		return isQuick(t) && (s.runs > 0 || s.targets != nil || t.Footprint.MayFailRarely())
	}
	variesLittle := func(t *testReport) bool { return isQuick(t) && !isRandom(t) && t.Footprint.MayVaryNatively() }
	isInvariant := func(t *testReport) bool { return isQuick(t) && !isRandom(t) && !variesLittle(t) }
	return cmp.Or(
		s.searchNatively(ctx, fresh, func(t *testReport) bool { return !t.wasTested() && s.nativeLog.elapsed(t.Test) < limit }),
		s.searchNatively(ctx, fresh, isRandom),
		s.searchNatively(ctx, gotest.Repetition{Runs: cmp.Or(s.runs, loopRuns), For: limit, Count: runsPerProcess}, isRandom),
		s.searchNatively(ctx, gotest.Repetition{Runs: loopRuns, For: limit / shortLoopShare, Count: runsPerProcess}, variesLittle),
		s.searchNatively(ctx, gotest.Repetition{Runs: invariantRuns, For: limit, Count: runsPerProcess}, isInvariant))
}

// build compiles the package for the simulator, and returns the tests in the binary.
func (s *packageSearch) build(ctx context.Context) ([]string, error) {
	suite, err := buildSuite(ctx, *s.pkg, s.buildFlags(s.race)...)
	if err != nil {
		return nil, err
	}
	suite.Short, suite.Skip, suite.Parallel, suite.Args = s.short, s.skip, s.parallel, s.args
	suite.Env, suite.Servers, suite.Done = os.Environ(), s.servers, ctx.Done()
	if s.timeout > 0 {
		suite.Limit = min(suite.Limit, netsim.Time(s.timeout+s.maxDelay))
	}
	s.suite = suite
	return suite.TestNames("")
}

// startsWithUnsupportedCall reports whether TestMain or an init function makes a call that is not simulated.
func (s *packageSearch) startsWithUnsupportedCall() bool {
	if s.suite == nil {
		return false
	}
	o, _ := s.simulateOnce("")
	return o.Unsupported != "" || o.Effect != ""
}

// listTests creates a report for each selected test, and returns those that the simulator can run.
func (s *packageSearch) listTests(declared, simulated []string, buildErr error) (runnable []*testReport) {
	for _, name := range s.filter(withoutDuplicates(slices.Concat(declared, simulated, slices.Sorted(maps.Keys(s.only)))), s.only) {
		t := &testReport{Result: gotest.Result{Test: name, Verdict: gotest.Unable}, Native: s.nativeLog.result(name)}
		if s.Secrets.MarkPublic(name); t.Native == actionFail {
			t.NativeMessage = s.nativeLog.message(name)
		}
		if t.Native == "" && s.guard.refusal(name) != "" {
			t.Notes = append(t.Notes, "go test crashed before this test had ended")
		}
		switch {
		case t.Native == actionSkip:
			t.Verdict, t.Reason = gotest.Skipped, s.nativeLog.message(name)
		case buildErr != nil:
			t.Reason = "the package does not build or start in the simulator"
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
func (s *packageSearch) search(unlimited context.Context, tests []*testReport, simulated []string) error {
	ctx, stop := context.WithTimeout(unlimited, s.limit)
	s.stop = stop
	defer stop()
	options := gotest.SearchOptions{
		Runs: s.runs, Latest: netsim.Time(s.maxDelay), Timeouts: netsim.Time(s.timeoutDelay), Races: s.race, Leaks: s.leaks,
		Seeds: max(minSequentialSeeds, sequentialSeeds/len(tests)), FixedOrder: s.shuffle != "on",
	}
	options.Shuffle, _ = strconv.ParseInt(s.shuffle, 10, 64) // on and off begin with 0, the source order
	if s.redJob != nil && !options.FixedOrder {
		options.Shuffle = s.redJob.of(s.pkg.ImportPath).shuffle
	}
	aloneCtx, cancel := context.WithTimeout(ctx, s.limit-s.limit/togetherShare)
	defer cancel()
	if err := s.searchAlone(unlimited, aloneCtx, tests, options); err != nil {
		return err
	}
	s.progress("%s: running the tests together", s.pkg.ImportPath)
	err := s.searchTogether(unlimited, ctx, tests, simulated, options)
	s.result.Unfinished = !s.stopped && (ctx.Err() != nil || slices.ContainsFunc(tests, func(t *testReport) bool { return t.Unfinished }))
	if ctx.Err() != nil {
		return nil // the results so far stand
	}
	return err
}

// searchAlone searches each test on its own.
func (s *packageSearch) searchAlone(ctx, limited context.Context, tests []*testReport, options gotest.SearchOptions) (err error) {
	searches := make([]*gotest.DelaySearch, len(tests))
	for i, t := range tests {
		t.options = s.aimAt(s.targetsOf(t.Test), options)
		if searches[i], err = s.suite.NewDelaySearch(t.Test, s.run, t.options); err != nil {
			return err
		}
		if searches[i].Replay(s.only[t.Test]...); s.again != nil && s.only[t.Test] == nil {
			searches[i].Replay(*s.again)
		}
	}
	s.progress("%s: searching %s", s.pkg.ImportPath, words.Counted(len(tests), "test"))
	var done atomic.Int64
	gotest.SearchAll(limited, searches, s.workers, func(i int, result gotest.Result) {
		s.guard.setRisk(result.Test, riskOf(result.Test, result.Footprint, s.nativeLog))
		if tests[i].Result = result; s.failFast && (result.Findings != nil || result.Constant != nil) {
			s.stopIfFailed(ctx, *tests[i])
		}
		s.progress("%s: %d of %d tests are done", s.pkg.ImportPath, done.Add(1), len(tests))
	})
	return nil
}

// searchTogether looks for tests that fail or pass only in the company of others.
func (s *packageSearch) searchTogether(unlimited, ctx context.Context, tests []*testReport, simulated []string, options gotest.SearchOptions) error {
	var passing []gotest.Result
	var passingNames, failingNames []string
	for _, t := range tests {
		switch {
		case t.Constant != nil:
			if t.First.Verdict == gotest.Fails && !t.First.EscapesGoTest() && !s.isConfirmed(t, &t.First) {
				failingNames = append(failingNames, t.Test)
			}
		case t.First.Verdict == gotest.Passes && t.Finding == nil && t.Verdict != gotest.Unable,
			t.Finding != nil && (s.redJob != nil || t.Verdict == gotest.Fails && !t.Finding.Outcome.Race && !t.Finding.Outcome.Over):
			passing = append(passing, t.Result)
		}
	}
	unexplained := s.unexplainedTargets()
	if len(passing)+len(failingNames) == 0 || ctx.Err() != nil || s.targets != nil && unexplained == nil {
		return nil
	}
	if options = s.aimAt(unexplained, options); options.Goal != nil {
		options.Goal.Subtests = nil
	}
	passing = append(passing, s.companions(ctx, simulated)...)
	for i := range passing {
		passingNames = append(passingNames, passing[i].Test)
	}
	group, err := s.suite.SearchTogether(ctx, passing, s.run, options)
	if s.result.Runs, s.runsTogether = s.result.Runs+group.Runs, group.Runs; err != nil {
		return err
	}
	dependent, err := s.suite.FindTestsThatNeedOthers(ctx, passingNames, failingNames)
	for _, t := range tests {
		t.Needs = slices.Contains(dependent, t.Test) && !t.First.Over && !(s.native && s.canPassNatively(unlimited, t.Test))
		refuted := map[string]bool{} // by run, because several subtests can fail in one
		for _, f := range group.All[t.Test] {
			run := formatRun(&f.Run)
			if _, known := refuted[run]; !known {
				refuted[run] = s.isRefutedNatively(unlimited, f)
			}
			if !refuted[run] {
				t.Findings = append(t.Findings, f)
			}
		}
		if group.TooSlow[t.Test] && t.Findings == nil {
			t.Notes = append(t.Notes, "not searched together with the other tests, because those runs are too long")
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
		if o, footprint := s.simulateOnce(name); o.Verdict == gotest.Passes {
			s.guard.setRisk(name, riskOf(name, footprint, s.nativeLog))
			passing = append(passing, gotest.Result{Test: name, First: o})
		}
	}
	return passing
}

// stopIfFailed implements -failfast. It decides the status of a copy of a report, whose search has just ended.
func (s *packageSearch) stopIfFailed(ctx context.Context, t testReport) {
	t.Notes = nil
	s.setStatus(ctx, &t)
	s.mutex.Lock()
	defer s.mutex.Unlock()
	if s.complete(&t); t.failsJob() && s.targets == nil { // a failure that is not the logged one must not end the search
		s.stopped = true
		s.stop()
	}
}
