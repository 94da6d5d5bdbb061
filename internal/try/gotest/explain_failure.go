//go:build !js && !wasip1

package gotest

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/program"
)

// DelayedGoroutine describes a goroutine that the simulator delayed to make a test fail: where, and for how long.
type DelayedGoroutine struct {
	For      netsim.Time `json:"for_ns"`
	Function string      `json:"function"`
	Place    string      `json:"place"`
	Started  string      `json:"started,omitempty"`  // position of its go statement
	AtStart  bool        `json:"at_start,omitempty"` // it was delayed before it began; Place is the go statement
	Caller   string      `json:"caller,omitempty"`   // the call in a test file that led to Place
	Deferred bool        `json:"deferred,omitempty"` // it was delayed after the call that Place defers
	InCall   bool        `json:"in_call,omitempty"`  // it was delayed after evaluating the arguments of the call at Place
	// If Place is in a library, Caller may be in any file of the module. In a goroutine of the library, there is no Caller,
	// and Origin is the statement of the module that led to the goroutine.
	Origin string `json:"origin,omitempty"`
}

// BlockedTestPosition describes where the test was blocked just before it failed.
type BlockedTestPosition struct {
	For    string `json:"for"` // Go's wait reason: "sleep", "chan receive"
	Place  string `json:"place"`
	Caller string `json:"caller,omitempty"` // the test's own line, if Place is in a helper function
}

// deferWrapper is part of the name of the function that the compiler generates for a defer statement.
const deferWrapper = ".deferwrap"

// explainFailure replays the failing run, and records in the finding which goroutines were delayed and what did not
// wait for them. The failure stands even if the replay passes.
func (r *testRunner) explainFailure(f *Finding) {
	if f.Run.Clock.IsZero() && f.Run.Day.IsZero() {
		f.Run.Day = r.suite.Day
	}
	replayed := r.runOnce(f.Run, true)
	o := replayed.find(&f.Outcome)
	if f.Late, f.Repeats = nil, o != nil; !f.Repeats {
		return
	}
	held := r.path.Held
	if f.sites = r.delaySites(&f.Run); f.Cause == CauseSeed {
		f.MapLoops, f.RandomCalls = r.sourcesOfRandomness(o)
	}
	if len(held) == 0 {
		return
	}
	meanwhile := r.progressDuring(held[0], f.Run.Holds[0].Point, o)
	var origins []program.Place
	for i, h := range held {
		origins = append(origins, r.originInModule(h.Goroutine, f.Run.Holds[i].Point))
	}
	for i, h := range held {
		f.Late = append(f.Late, r.describeDelay(&f.Run, h, origins[i]))
	}
	if f.Order == nil || o.goroutine != 0 { // otherwise several tests may be waiting
		f.Waits = r.findWait(&f.Run, held[0], o)
	}
	if f.Waits == nil && !o.Race {
		f.Meanwhile = meanwhile
	}
}

// describeDelay describes one delay of a run. origin is the result of originInModule.
func (r *testRunner) describeDelay(run *Run, h program.RecordedDelay, origin program.Place) DelayedGoroutine {
	late := DelayedGoroutine{For: h.For, Function: trimPackagePath(h.Function), Place: r.suite.formatPosition(h.Place), AtStart: h.Column == 0}
	late.Function, _, late.Deferred = strings.Cut(late.Function, deferWrapper)
	if late.InCall = r.suite.source(h.Place).isInsideCall(h.Place); late.InCall { // the point is in a generated closure
		late.Function = strings.TrimSuffix(late.Function, path.Ext(late.Function))
	}
	for _, g := range parseGoroutines(r.goroutineStacksAt(*run, h.At+h.For/2)) {
		if g.number != h.Goroutine {
			continue
		}
		if !strings.HasPrefix(g.started.File, "testing/") && !strings.HasPrefix(g.started.File, "sync/") {
			late.Started = r.suite.formatPosition(g.started)
		}
		if at := g.innermostTestFrame(); at != nil && !late.AtStart && !strings.HasSuffix(h.File, "_test.go") {
			late.Caller = r.suite.formatPosition(*at)
		}
		if i := slices.IndexFunc(g.frames, r.suite.isInModule); i >= 0 && h.Column == inLibrary {
			late.Caller = r.suite.formatPosition(g.frames[i])
		}
	}
	if late.Caller == "" && !r.suite.isInModule(h.Place) {
		late.Origin = r.suite.formatPosition(origin)
	}
	return late
}

// findWait returns where the failing test was blocked towards the end of a delay, or else just before it failed. It
// returns nil if the test itself was delayed, or did not block.
func (r *testRunner) findWait(run *Run, h program.RecordedDelay, o *Outcome) *BlockedTestPosition {
	if o.at <= h.At || o.goroutine == h.Goroutine {
		return nil
	}
	for _, at := range slices.Compact([]netsim.Time{min(o.at-1, h.At+h.For*7/8), o.at - 1}) {
		for _, g := range waitingTests(parseGoroutines(r.goroutineStacksAt(*run, at)), h, o) {
			if at := cmp.Or(g.innermostTestFrame(), g.innermostFrameIn(r.suite.Package.Module)); at != nil {
				return &BlockedTestPosition{For: g.state, Place: r.suite.formatPosition(*at), Caller: r.suite.callerOf(*at, g.testFrames())}
			}
		}
	}
	return nil
}

// waitingTests returns the running tests that are not delayed by h. If the goroutine that fails with o is a running
// test, no other one counts.
func waitingTests(goroutines []dumpedGoroutine, h program.RecordedDelay, o *Outcome) []dumpedGoroutine {
	goroutines = slices.DeleteFunc(goroutines, func(g dumpedGoroutine) bool { return !g.isRunningTest() })
	fails := slices.ContainsFunc(goroutines, func(g dumpedGoroutine) bool { return g.number == o.goroutine })
	return slices.DeleteFunc(goroutines, func(g dumpedGoroutine) bool { return g.number == h.Goroutine || fails && g.number != o.goroutine })
}

// progressDuring returns the last statement of the module that another goroutine executed during a delay of the latest,
// recorded run, or nil. It prefers the goroutine that fails, up to its failure, and then a statement that synchronizes.
// first is the interruption point of the delay.
func (r *testRunner) progressDuring(h program.RecordedDelay, first uint32, o *Outcome) (last *Frame) {
	best := 0
	for _, v := range r.path.Visits {
		at := r.path.Places[v.Place]
		if v.Point <= first || v.At >= h.At+h.For || o.point > 0 && v.Point > o.point || uint64(v.Goroutine) == h.Goroutine || !r.suite.isInModule(at) {
			continue
		}
		rank := 1
		if uint64(v.Goroutine) == o.goroutine {
			rank = 3
		} else if r.suite.source(at).syncLines[at.Line] {
			rank = 2
		}
		if rank >= best {
			function, _, _ := strings.Cut(trimPackagePath(at.Function), deferWrapper)
			best, last = rank, &Frame{function, r.suite.formatPosition(at)}
		}
	}
	return last
}

// formatPosition formats a source position for display.
func (s *Suite) formatPosition(p program.Place) string {
	if p.File == "" {
		return ""
	}
	return fmt.Sprintf("%s:%d", s.shortenPath(p.File), p.Line)
}
