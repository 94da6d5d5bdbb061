//go:build !js && !wasip1

package gotest

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/netsim"
)

// OrderDependency lists the tests that must run before or alongside a test to make it fail.
type OrderDependency struct {
	After  []string `json:"after"`            // a minimal set of the other tests that cause the failure
	Beside bool     `json:"beside,omitempty"` // those tests start after the failing test and run in parallel with it
	// Shuffle is the value of go test -shuffle that produces the order: 0 for source order, -1 if unknown.
	Shuffle int64 `json:"shuffle"`
}

const (
	ordersPerPackage = 6    // runs of all tests together: source order, -shuffle=1 and so on
	seedsPerPackage  = 1000 // runs together, including those of only the quick tests
	invariantOrders  = 100  // their limit if only the order can make a difference
	maxOrdersPerTest = 4    // failing runs that are explained for one test
	expensiveCost    = 10   // a test is expensive if one run of it counts as more runs than this
)

// groupSearch runs tests that pass alone together in one process.
type groupSearch struct {
	*DelaySearch
	all      []string // the package's tests, in source order
	passing  map[string]*Result
	findings map[string][]*Finding
	tooSlow  map[string]bool
	// explained counts the failing runs that were explained for each test.
	explained map[string]int
}

// GroupResult is the result of Suite.SearchTogether.
type GroupResult struct {
	Findings map[string]*Finding   // by test; the first of All
	All      map[string][]*Finding // by test, one for each failure
	TooSlow  map[string]bool       // the tests that could not run together with the others
	Runs     int
}

// SearchTogether runs tests that pass alone in one process: in several orders, with many seeds, and with delays in the
// parallel ones. A test that already has findings takes part in every other order, because it can make others fail,
// or fail in other ways. With a Goal, all other failures are ignored.
func (s *Suite) SearchTogether(ctx context.Context, passing []Result, pattern string, options SearchOptions) (GroupResult, error) {
	all, err := s.shuffledTests()
	if err != nil {
		return GroupResult{}, err
	}
	r, err := s.newRunner(pattern)
	if err != nil {
		return GroupResult{}, err
	}
	g := groupSearch{DelaySearch: newDelaySearch(r, options), passing: map[string]*Result{}, findings: map[string][]*Finding{}}
	g.ctx, g.all, g.tooSlow, g.isKnown = ctx, all, map[string]bool{}, g.isReported
	g.explained = map[string]int{}
	total := netsim.Time(0)
	for i := range passing {
		if took := passing[i].First.Took; total+took < s.Limit/2 && passing[i].Pace == 0 { // exceeding the limit would look like a hang
			total, g.passing[passing[i].Test] = total+took, &passing[i]
		} else if len(passing) > 1 {
			g.tooSlow[passing[i].Test] = true
		}
	}
	g.tryOrders()
	for options.Latest > 0 && g.delayParallelTests() {
	}
	result := GroupResult{Findings: map[string]*Finding{}, All: g.findings, TooSlow: g.tooSlow, Runs: g.runs}
	for test, findings := range g.findings {
		result.Findings[test] = findings[0]
	}
	return result, nil
}

// findingsOf returns the findings of a test, both alone and together with others.
func (g *groupSearch) findingsOf(test string) []*Finding {
	if r := g.passing[test]; r != nil && r.Findings == nil && r.Finding != nil {
		return append([]*Finding{r.Finding}, g.findings[test]...)
	} else if r != nil {
		return slices.Concat(r.Findings, g.findings[test])
	}
	return nil
}

// isReported reports whether a failure needs no explanation, because its assertion already has one or is not the Goal.
func (g *groupSearch) isReported(o *Outcome) bool {
	if g.options.Goal != nil {
		return o.likeness < SameAssertion || sharesPlace(o, g.findings[topLevel(o.Test)])
	}
	if !o.Race && !o.fatal {
		return sharesPlace(o, g.findingsOf(topLevel(o.Test)))
	}
	for test := range g.passing { // Go reports it under whichever test is running
		if sharesPlace(o, g.findingsOf(test)) {
			return true
		}
	}
	return false
}

func sharesPlace(o *Outcome, findings []*Finding) bool {
	return slices.ContainsFunc(findings, func(f *Finding) bool { return f.Outcome.key().place == o.key().place })
}

// remaining returns the wanted tests in the order of go test -shuffle=seed. It omits those whose failure together with
// others would hide further ones.
func (g *groupSearch) remaining(seed int64, wanted func(*Result) bool) []string {
	return slices.DeleteFunc(shuffledOrder(g.all, seed), func(name string) bool {
		hides := slices.ContainsFunc(g.findings[name], func(f *Finding) bool { return f.Outcome.fatal || f.Outcome.Over || f.Outcome.Race })
		return g.passing[name] == nil || g.tooSlow[name] || hides || g.explained[name] >= maxOrdersPerTest || !wanted(g.passing[name])
	})
}

// tryOrders runs the tests without delays. Starting a process takes longer than most tests, so this is also the
// cheapest way to give them hundreds of further seeds.
func (g *groupSearch) tryOrders() {
	passed := map[string]bool{} // by order
	for i := int64(0); g.ctx.Err() == nil && (i < ordersPerPackage || i < seedsPerPackage && g.hasBudget()); i++ {
		shuffle := g.options.Shuffle
		if !g.options.FixedOrder {
			shuffle += i
		}
		run := Run{Seed: uint64(i + defaultRuns), Tests: g.remaining(shuffle, func(r *Result) bool {
			return (i < ordersPerPackage || r.First.cost <= 2) && (g.isUnreported(r.Test) || i%2 == 1 || g.options.Goal != nil)
		})}
		order := strings.Join(run.Tests, " ")
		if len(run.Tests) < 2 || g.hasExplainedGoal() || g.isRedundant(i, passed[order]) {
			continue
		}
		g.cancel = g.ctx.Done()
		o := g.try(run, false)
		switch g.cancel = nil; {
		case o.failed():
			spent := g.spent
			if f := g.explainOrder(run, o); f.Cause == CauseOrder && !f.Order.Beside && !f.Outcome.Race && g.options.Goal == nil {
				g.findOtherVictims(f)
			}
			g.spent = spent
			i-- // other tests may fail in the same order
		case o.Verdict == Unable && g.ctx.Err() == nil:
			g.omitSlowest(run.Tests)
			g.spent, g.stalled = g.spent-o.cost, ""
			i--
		default:
			passed[order] = true
			g.spinLimit = max(g.spinLimit, spinFactor*g.path.Test.Work+minSpinLimit) // in another order, all of it may be without a break
		}
	}
}

// isRedundant reports whether order number i needs no run, because the seed has made little or no difference so far.
func (g *groupSearch) isRedundant(i int64, hasPassed bool) bool {
	switch v := g.footprint.variation; {
	case g.options.Runs > 0, v.needsManySeeds():
		return false
	case v.needsSeeds():
		return g.options.Goal == nil && i >= seedsPerPackage/fewSeedsShare
	default:
		return i >= invariantOrders || hasPassed && !v.uses(seeded)
	}
}

func (g *groupSearch) isUnreported(test string) bool { return len(g.findingsOf(test)) == 0 }

// omitSlowest excludes tests after a run of them could not be completed: the one that was running, and the most
// expensive ones until half of the cost is left.
func (g *groupSearch) omitSlowest(tests []string) {
	running, _, _ := strings.Cut(g.output.runningTestName(), "/")
	g.tooSlow[running] = true
	cost, left := func(test string) int { return g.passing[test].First.cost }, 0
	for _, test := range tests {
		left += cost(test)
	}
	slices.SortStableFunc(tests, func(a, b string) int { return cost(b) - cost(a) })
	for i := 0; i == 0 || left > 0; i++ {
		g.tooSlow[tests[i]], left = true, left-2*cost(tests[i])
	}
}

// explainOrder determines whether the first failure of a run needs other tests, and which. It records and returns the finding.
func (g *groupSearch) explainOrder(run Run, o Outcome) *Finding {
	o = g.withStableNames(run, o).failures[0]
	test := culprit(&o, run.Tests)
	f, seeds := &Finding{Run: run, Outcome: o, Cause: CauseOrder}, uint64(1)
	if !g.recurs(&o, func(i int) Run { return Run{Seed: run.Seed + uint64(i), Tests: run.Tests} }) {
		if alone := g.searchSubset([]string{test}, g.budget); alone != nil && alone.Outcome.isSameFailure(&o) {
			g.record(test, alone)
			return alone
		}
		f.Cause, seeds = CauseSchedule, uint64(affordable(&o, 2, 20))
	}
	g.minimizeTests(test, f, func(tests []string) {
		for i := range seeds {
			if g.reproduces(f, Run{Seed: f.Run.Seed + i, Tests: tests}) {
				return
			}
		}
	})
	g.record(test, f)
	return f
}

// findOtherVictims runs each remaining test after the tests that have caused f. State that breaks one test often breaks
// several, and this is much cheaper than minimizing a run of all tests for each of them.
func (g *groupSearch) findOtherVictims(f *Finding) {
	polluters := f.Order.After
	order := g.remaining(g.options.Shuffle, func(*Result) bool { return true })
	if g.options.FixedOrder {
		order = order[slices.Index(order, polluters[len(polluters)-1])+1:]
	}
	for _, test := range order {
		if g.ctx.Err() != nil || !g.isUnreported(test) || slices.Contains(polluters, test) {
			continue
		}
		run := Run{Seed: f.Run.Seed, Tests: append(slices.Clone(polluters), test)}
		g.cancel = g.ctx.Done()
		o := g.try(run, false)
		if g.cancel, g.stalled = nil, ""; o.failed() && culprit(&o.failures[0], run.Tests) == test {
			g.explainOrder(run, o)
		}
	}
}

// delayParallelTests searches for a delay that fails one of the parallel tests, and reports whether it found one.
func (g *groupSearch) delayParallelTests() bool {
	tests := g.remaining(0, func(r *Result) bool {
		return g.findings[r.Test] == nil && len(r.First.Tests) > 0 && r.First.Tests[0].Parallel
	})
	if len(tests) < 2 || g.hasExplainedGoal() {
		return false
	}
	f := g.searchSubset(tests, g.options.Runs)
	if f == nil {
		return false
	}
	g.try(f.Run, true)
	test, sites := culprit(&f.Outcome, tests), g.delaySites(&f.Run)
	g.minimizeTests(test, f, func(tests []string) {
		for i := range uint64(affordable(&f.Outcome, 2, 8)) {
			run := f.Run
			run.Seed, run.Tests = run.Seed+i, tests
			if run, _ = g.delayAtSites(run, sites); g.reproduces(f, run) {
				return
			}
		}
	})
	g.record(test, f)
	return true
}

// searchSubset runs a whole DelaySearch on some tests.
func (g *groupSearch) searchSubset(tests []string, runs int) *Finding {
	options := g.options
	options.Runs = runs
	x, spinLimit := newDelaySearch(g.testRunner, options), g.spinLimit
	for x.base.Tests, x.isKnown = tests, g.isKnown; x.Step(g.ctx) && (len(x.found.best) == 0 || x.round <= x.found.latestRound+2); {
	}
	g.spinLimit = spinLimit
	for _, test := range tests {
		g.tooSlow[test] = x.stalled != ""
	}
	g.runs += x.runs
	if all := slices.Concat(x.found.sorted(), x.constant); len(all) > 0 && all[0].Outcome.failed() {
		all[0].Cause = cmp.Or(all[0].Cause, CauseOrder) // no seed passes
		return all[0]
	}
	return nil
}

// culprit returns the test to report a failure under.
func culprit(o *Outcome, tests []string) string {
	stacks := o.stacks
	if o.Race {
		stacks = o.Message
	}
	return cmp.Or(BlamedTest(stacks, topLevel(o.Test), tests), tests[len(tests)-1])
}

// BlamedTest returns the one of the tests that has caused a panic or a data race, or "". Go reports those under whichever
// test is running, so a test that the stacks name takes precedence.
func BlamedTest(stacks, running string, tests []string) string {
	isNamed := func(test string) bool {
		return strings.Contains(stacks, "."+test+".") || strings.Contains(stacks, "."+test+"(") ||
			strings.Contains(stacks, "."+test+" in goroutine ") || strings.Contains(stacks, " after "+test+" has")
	}
	selected := slices.Contains(tests, running)
	if i := slices.IndexFunc(tests, isNamed); i >= 0 && !(selected && isNamed(running)) {
		return tests[i]
	}
	if selected {
		return running
	}
	return ""
}

// minimizeTests removes other tests from f.Run.Tests, first in large groups and then one by one. attempt updates f if
// the failure also occurs with the given tests.
func (g *groupSearch) minimizeTests(test string, f *Finding, attempt func(tests []string)) {
	// Without the expensive tests, all further attempts are quick.
	cheap := slices.DeleteFunc(slices.Clone(f.Run.Tests), func(name string) bool { return name != test && g.passing[name].First.cost > expensiveCost })
	if len(cheap) < len(f.Run.Tests) && g.ctx.Err() == nil {
		attempt(cheap)
	}
	for size := len(f.Run.Tests); size > 0; size /= 2 {
		for end := len(f.Run.Tests); end > 0 && g.ctx.Err() == nil; end -= size {
			group := f.Run.Tests[max(0, end-size):end]
			fewer := slices.DeleteFunc(slices.Clone(f.Run.Tests), func(name string) bool { return name != test && slices.Contains(group, name) })
			if len(fewer) < len(f.Run.Tests) {
				attempt(fewer)
			}
		}
	}
}

// record completes the finding for a test, and adds one for each other subtest that fails in the same run.
func (g *groupSearch) record(test string, f *Finding) {
	if len(f.Run.Tests) > 1 {
		f.setOrder(test, g.all)
	} else if f.Cause == CauseOrder {
		f.Cause = CauseSchedule
	}
	o, all := g.withStableNames(f.Run, g.try(f.Run, false)), []*Finding{f}
	if same := o.find(&f.Outcome); same != nil {
		f.Outcome = *same
	}
	for i := range o.failures {
		if other := *f; topLevel(o.failures[i].Test) == test && !o.failures[i].follows && !o.failures[i].isSameFailure(&f.Outcome) && len(all) <= MaxSubtests {
			other.Outcome = o.failures[i]
			all = append(all, &other)
		}
	}
	for _, f := range all {
		g.explainFailure(f)
		g.found.offer(f, 0)
	}
	g.findings[test] = append(g.findings[test], all...)
	g.explained[test]++
}

// setOrder describes the other tests in the run of f. all is the result of shuffledTests.
func (f *Finding) setOrder(test string, all []string) {
	tests := f.Run.Tests
	f.Order = &OrderDependency{
		After:   slices.DeleteFunc(slices.Clone(tests), func(name string) bool { return name == test }),
		Beside:  tests[len(tests)-1] != test || len(f.Outcome.Tests) > 0 && f.Outcome.Tests[0].Parallel,
		Shuffle: findShuffleSeed(all, tests),
	}
}

// FindTestsThatNeedOthers finds tests that pass only after other tests have run. failing lists tests that fail on their
// own. The result lists those of them that pass when they run in source order together with the tests listed in
// passing.
func (s *Suite) FindTestsThatNeedOthers(ctx context.Context, passing, failing []string) (pass []string, err error) {
	all, err := s.shuffledTests()
	left := slices.DeleteFunc(slices.Clone(all), func(name string) bool { return !slices.Contains(failing, name) })
	for len(left) > 0 && err == nil && ctx.Err() == nil { // a crash ends a run before the remaining tests
		tests := slices.DeleteFunc(slices.Clone(all), func(name string) bool { return !slices.Contains(left, name) && !slices.Contains(passing, name) })
		var o Outcome
		o, err = s.Run("", Run{Seed: 1, Tests: tests})
		before := len(left)
		for _, t := range o.Tests {
			if i := slices.Index(left, t.Name); i >= 0 && !t.paused {
				if left = slices.Delete(left, i, i+1); t.Result == "PASS" {
					pass = append(pass, t.Name)
				}
			}
		}
		if len(left) == before {
			break
		}
	}
	return pass, err
}
