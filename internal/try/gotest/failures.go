//go:build !js && !wasip1

package gotest

import (
	"fmt"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
	"github.com/sequitur-kv/sequitur/netsim/program"
)

// failure is the part of an Outcome that identifies a failure. A run can have several, and each of them is an Outcome
// of its own.
type failure struct {
	failures []Outcome // of the whole run, in chronological order; nil in each of them

	name      string // Test, without the parts that differ from run to run
	fatal     bool   // it has ended the run
	at        netsim.Time
	point     uint32
	goroutine uint64
	stacks    string // of a panic
	delayed   string // the positions of the run's delays

	// DelaySearch.sift sets these.
	follows  bool // its subtest had already failed, so it may be a consequence
	target   int  // see Goal.Match
	likeness Likeness
}

// failureKey identifies a failure across runs.
type failureKey struct{ test, place string }

func (o *Outcome) key() failureKey {
	key := failureKey{o.name, fmt.Sprintln(o.Verdict, o.fatal, o.Place, o.Caller)}
	if o.Place == "" {
		key.place += o.Position()
	}
	if o.Race { // the detector reports a race only once in a process
		key.test = ""
	}
	return key
}

// find returns the failure of o that is the same as the given one, or nil.
func (o *Outcome) find(wanted *Outcome) *Outcome {
	all, key := o.failures, wanted.key()
	if all == nil {
		all = []Outcome{*o}
	}
	for i := range all {
		if k := all[i].key(); k.place == key.place && (k.test == key.test || all[i].Test == wanted.Test) {
			return &all[i]
		}
	}
	return nil
}

// isSameFailure reports whether o has the given failure.
func (o *Outcome) isSameFailure(other *Outcome) bool { return o.find(other) != nil }

var (
	entryPosition = regexp.MustCompile(`^(?:\S*/)?(\S+\.go):(\d+):`)
	// secondaryFailure matches the errors that package testing adds to another failure.
	secondaryFailure = regexp.MustCompile(`^testing\.go:\d+: (race detected during|.*subtest may have called FailNow)`)
)

// listFailures sets the failures of o, which describes how the latest run has ended. If there is a data race, o then
// describes that. selected lists the top-level tests, or is nil.
func (r *testRunner) listFailures(o *Outcome, selected []string, end *lab.Failure) {
	if !o.failed() {
		return
	}
	for _, h := range r.path.Held {
		o.delayed += fmt.Sprintln(h.Place)
	}
	common := Outcome{Verdict: Fails, Took: o.Took, Digest: o.Digest, Tests: o.Tests, Unsupported: o.Unsupported, Effect: o.Effect, cost: o.cost}
	common.delayed = o.delayed
	all := r.raceFailures(common, end)
	isRace, seen := len(all) > 0, map[failureKey]bool{}
	for _, e := range r.output.failures {
		top := r.output.index[topLevel(e.test)]
		if top == 0 || o.Tests[top-1].Result == "PASS" || selected != nil && !slices.Contains(selected, topLevel(e.test)) || secondaryFailure.MatchString(e.message) {
			continue
		}
		if f := r.assertionFailure(common, &e); !seen[f.key()] {
			seen[f.key()], all = true, append(all, f)
		}
	}
	if o.name = r.generated.stableName(o.Test); o.fatal || len(all) == 0 {
		all = append(all, *o)
	} else if i := slices.IndexFunc(all, func(f Outcome) bool { return f.Test == o.Test }); !isRace {
		*o = all[max(0, i)]
	}
	if isRace {
		*o = all[0]
	}
	o.failures = all
}

// raceFailures returns the data races of the latest run.
func (r *testRunner) raceFailures(common Outcome, end *lab.Failure) (all []Outcome) {
	if r.path.Test.Races == 0 {
		return nil
	}
	common.Race = true
	for _, e := range r.output.races[:min(len(r.output.races), r.path.Test.Races)] {
		common.Test, common.name, common.Message = e.test, topLevel(e.test), e.message
		all = append(all, common)
	}
	if all == nil && end != nil { // a race before the first test ends the process
		common.Message = explanation(end)
		all = append(all, common)
	}
	return all
}

// assertionFailure completes o with a failed assertion.
func (r *testRunner) assertionFailure(o Outcome, e *failureEvent) Outcome {
	o.Test, o.name, o.Message = e.test, r.generated.stableName(e.test), e.message
	o.at, o.point, o.goroutine = e.at, e.point, e.goroutine
	var at program.Place
	if m := entryPosition.FindStringSubmatch(e.message); m != nil {
		at.File = m[1]
		at.Line, _ = strconv.Atoi(m[2])
	} else if len(e.stack) > 0 { // a call of Fail without a message
		at = e.stack[0]
	} else {
		return o
	}
	o.Place, o.Caller = fmt.Sprintf("%s:%d", path.Base(at.File), at.Line), r.suite.callerOf(at, e.stack)
	return o
}

// hasPassingSubtest reports whether a subtest has passed in a run.
func (o *Outcome) hasPassingSubtest() bool {
	return slices.ContainsFunc(o.Tests, func(t TestResult) bool { return t.Result == "PASS" && strings.Contains(t.Name, "/") })
}

// sift removes the ignored failures from the outcome of the latest run, and compares the others with the Goal.
func (x *DelaySearch) sift(o Outcome) Outcome {
	if !o.failed() {
		return o
	}
	var kept []Outcome
	failed := map[string]bool{}
	for _, f := range o.failures {
		subtest := fmt.Sprint(f.Race, f.fatal, f.Test)
		if f.follows = failed[subtest]; x.options.Goal != nil {
			if f.target, f.likeness = x.options.Goal.Match(&f); f.follows && !f.Race {
				f.likeness = min(f.likeness, SameAssertion)
			}
		}
		if !x.ignored[f.key()] && (x.isKnown == nil || !x.isKnown(&f)) {
			failed[subtest], kept = true, append(kept, f)
		}
	}
	switch {
	case len(kept) == len(o.failures):
	case len(kept) > 0:
		o = kept[0]
	case x.abandoned != nil:
		return Outcome{Verdict: Unable, Message: x.abandoned.Error(), Tests: o.Tests, cost: o.cost}
	default:
		return Outcome{Verdict: Passes, Took: o.Took, Tests: o.Tests, cost: o.cost}
	}
	o.failures = kept
	return o
}
