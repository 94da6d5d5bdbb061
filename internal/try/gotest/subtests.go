//go:build !js && !wasip1

package gotest

import (
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/netsim/program"
)

// generatedNames has an entry for each test whose subtests have other names in every run, such as random ones. The entry
// lists the full names of those that are always the same.
type generatedNames map[string][]string

// nameSamples is the number of seeds that are compared with the first run to recognize generated names.
const nameSamples = 2

// stableName replaces the generated part of a name, and all that follows it, with "*".
func (g generatedNames) stableName(name string) string {
	if len(g) == 0 {
		return name
	}
	parts := strings.Split(name, "/")
	for i := 1; i < len(parts); i++ {
		parent := strings.Join(parts[:i], "/")
		if stable, varies := g[parent]; varies && !slices.Contains(stable, parent+"/"+parts[i]) {
			return parent + "/*"
		}
	}
	return name
}

// learn compares the names in two runs. A test that has fewer subtests in one of them has only ended early.
func (g generatedNames) learn(one, other []TestResult) {
	others := subtestsByParent(other)
	for parent, names := range subtestsByParent(one) {
		if len(names) == len(others[parent]) && !slices.Equal(names, others[parent]) {
			if stable, known := g[parent]; known {
				names = stable
			}
			g[parent] = slices.DeleteFunc(names, func(name string) bool { return !slices.Contains(others[parent], name) })
		}
	}
}

// subtestsByParent returns the sorted names below each test. A slash within the name of a subtest adds a level.
func subtestsByParent(tests []TestResult) map[string][]string {
	children, seen := map[string][]string{}, map[string]bool{}
	for i := range tests {
		for name := tests[i].Name; strings.Contains(name, "/") && !seen[name]; {
			parent := name[:strings.LastIndexByte(name, '/')]
			seen[name], children[parent] = true, append(children[parent], name)
			name = parent
		}
	}
	for _, names := range children {
		slices.Sort(names)
	}
	return children
}

// withStableNames returns the outcome of a run with the final names of its failures. It looks for generated names when
// a subtest first fails.
func (x *DelaySearch) withStableNames(run Run, o Outcome) Outcome {
	if !slices.ContainsFunc(o.failures, func(f Outcome) bool { return strings.Contains(f.Test, "/") }) {
		return o
	}
	if x.generated == nil || x.first == nil { // the runs of a group have different tests
		x.generated = generatedNames{}
		for i := range uint64(nameSamples) {
			x.generated.learn(o.Tests, x.runOnce(run.withSeed(run.Seed+1+i), false).Tests)
		}
	}
	o.failures = slices.Clone(o.failures)
	for i := range o.failures {
		if f := &o.failures[i]; !f.Race {
			f.name = x.generated.stableName(f.Test)
		}
	}
	return o
}

// tryStartsInSubtests delays the goroutines that each subtest starts. The subtests of a table share their statements, so
// a round delays each of those in only one of them.
func (x *DelaySearch) tryStartsInSubtests() {
	x.delayInSubtests(func(at program.Place) bool { return at.Column == 0 && x.suite.isInModule(at) }, func() bool { return false })
}

// findAffectedSubtests tries the delay of each new finding in the other subtests that reach its position. Otherwise
// chance would decide which rows of a table are reported. Like an explanation, this is not charged to the budget.
func (x *DelaySearch) findAffectedSubtests() {
	spent, budget := x.spent, x.budget
	defer func() { x.spent, x.budget = spent, budget }()
	x.budget = max(budget, defaultRuns)
	for i := 0; i < len(x.found.best) && x.options.Goal == nil && x.ctx.Err() == nil; i++ {
		f := x.found.best[i]
		place := f.Outcome.key().place
		if f.Cause != CauseDelay || len(f.Run.Holds) != 1 || !strings.Contains(f.Outcome.name, "/") || x.found.spread[place+f.Outcome.delayed] {
			continue
		}
		x.found.spread[place+f.Outcome.delayed], x.spent = true, 0
		if x.try(f.Run, false); len(x.path.Held) == 1 {
			held := x.path.Held[0].Place
			x.base.Libraries = f.Run.Libraries
			x.delayInSubtests(func(at program.Place) bool { return at == held }, func() bool { return x.found.subtests[place] > MaxSubtests })
			x.base.Libraries = false
		}
	}
}

// delayInSubtests delays each goroutine of each subtest at its first visit to each wanted position, until enough returns
// true or a share of the budget is used.
func (x *DelaySearch) delayInSubtests(wanted func(program.Place) bool, enough func() bool) {
	if len(x.first.Tests) < 3 || x.test == "" || !x.hasBudget() || !x.explore(x.base, true) {
		return
	}
	type site struct {
		turn      int
		place     uint64
		goroutine uint32
	}
	var firsts, others []uint32 // the first goroutine of a subtest goes first
	seen, schedule := map[site]bool{}, x.scheduleHash()
	for _, v := range x.path.Visits {
		if !wanted(x.path.Places[v.Place]) {
			continue
		}
		own := site{x.output.turnAt(v.Point), v.Place, v.Goroutine}
		if anyGoroutine := (site{own.turn, v.Place, 0}); !seen[anyGoroutine] {
			seen[anyGoroutine], firsts = true, append(firsts, v.Point)
		} else if !seen[own] {
			others = append(others, v.Point)
		}
		seen[own] = true
	}
	until, delay := x.spent+x.budget/4, x.delayLimit
	if x.base.Libraries {
		delay = min(delay, reorderingDelay)
	}
	for _, point := range append(firsts, others...) {
		if x.spent >= until || !x.hasBudget() || enough() {
			return
		}
		spent, found := x.spent, len(x.found.best)
		if x.tryDelayOnce(schedule, point, delay); len(x.found.best) > found {
			x.spent = spent
		}
	}
}
