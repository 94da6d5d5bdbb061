//go:build !js && !wasip1

package gotest

import (
	"cmp"
	"fmt"
	"path"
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
}

// BlockedTestPosition describes where the test was blocked just before it failed.
type BlockedTestPosition struct {
	For   string `json:"for"` // Go's wait reason: "sleep", "chan receive"
	Place string `json:"place"`
}

// deferWrapper is part of the name of the function that the compiler generates for a defer statement.
const deferWrapper = ".deferwrap"

// explainFailure replays the failing run, and records in the finding which goroutines were delayed and where the test
// was blocked just before it failed. The failure stands even if the replay passes.
func (r *testRunner) explainFailure(f *Finding) {
	if f.Run.Clock.IsZero() && f.Run.Day.IsZero() {
		f.Run.Day = r.suite.Day
	}
	o := r.runOnce(f.Run, true)
	if f.Late, f.Repeats = nil, o.isSameFailure(&f.Outcome); !f.Repeats {
		return
	}
	held, failed := r.path.Held, r.output.failedAt
	f.sites = r.delaySites(&f.Run)
	for _, h := range held {
		late := DelayedGoroutine{For: h.For, Function: trimPackagePath(h.Function), Place: r.suite.formatPosition(h.Place), AtStart: h.Column == 0}
		late.Function, _, late.Deferred = strings.Cut(late.Function, deferWrapper)
		if late.InCall = r.suite.source(h.Place).isInsideCall(h.Place); late.InCall { // the point is in a generated closure
			late.Function = strings.TrimSuffix(late.Function, path.Ext(late.Function))
		}
		for _, g := range parseGoroutines(r.goroutineStacksAt(f.Run, h.At+h.For/2)) {
			if g.number != h.Goroutine {
				continue
			}
			if !strings.HasPrefix(g.started.File, "testing/") && !strings.HasPrefix(g.started.File, "sync/") {
				late.Started = r.suite.formatPosition(g.started)
			}
			if at := g.innermostTestFrame(); at != nil && !late.AtStart && !strings.HasSuffix(h.File, "_test.go") {
				late.Caller = r.suite.formatPosition(*at)
			}
		}
		f.Late = append(f.Late, late)
	}
	if len(held) == 0 || failed <= held[0].At || f.Order != nil {
		return
	}
	for _, g := range parseGoroutines(r.goroutineStacksAt(f.Run, failed-1)) {
		if at := cmp.Or(g.innermostTestFrame(), g.innermostFrameIn(r.suite.Package.Module)); g.isRunningTest() && at != nil && g.number != held[0].Goroutine {
			f.Waits = &BlockedTestPosition{For: g.state, Place: r.suite.formatPosition(*at)}
			return
		}
	}
}

// formatPosition formats a source position for display.
func (s *Suite) formatPosition(p program.Place) string {
	if p.File == "" {
		return ""
	}
	return fmt.Sprintf("%s:%d", s.shortenPath(p.File), p.Line)
}
