package flaky

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/sequitur-kv/sequitur/internal/base/words"
	"github.com/sequitur-kv/sequitur/internal/try/gotest"
	"github.com/sequitur-kv/sequitur/internal/try/output"
	"github.com/sequitur-kv/sequitur/netsim"
)

const maxBlockedGoroutines, maxListedSubtests = 8, 5

// headline describes the result of a test, usually in one line.
func (t *testReport) headline() string {
	switch {
	case len(t.Failures) == 1 && t.Failures[0].Test == t.Test:
		return t.Failures[0].headline()
	case t.Failures != nil:
		return "has " + words.Counted(len(t.Failures), "failure")
	case t.leak != nil:
		return t.leak.headline()
	case t.Reason != "":
		return t.Reason
	case t.Unfinished:
		return words.Counted(t.Runs, "run") + "; the search ended early"
	case !t.Concurrent:
		return words.Counted(t.Runs, "run") + "; starts no goroutine"
	}
	return words.Counted(t.Runs, "run") + ", with delays at " + words.Counted(t.Places, "place")
}

// headline describes a failure in one line.
func (f *failure) headline() string {
	text := effect(f.outcome())
	switch {
	case f.Reason != "":
		return f.Reason
	case f.Status == statusOK:
		return "passes, but can leave a goroutine blocked forever"
	case f.Finding == nil:
		return text + " in every run"
	}
	if order := f.Finding.Order; order != nil && (order.Beside || f.Finding.Cause == gotest.CauseSchedule) {
		text += " together with " + formatTestNames(order.After)
	} else if order != nil {
		text += " after " + formatTestNames(order.After)
	}
	if f.Finding.Cause == gotest.CauseSeed && f.sequential {
		return text + " with other random numbers, or another order of map keys"
	}
	return text + condition(f.Finding)
}

func effect(o *gotest.Outcome) string {
	switch {
	case o.Race:
		return "has a data race"
	case o.Verdict == gotest.Hangs && o.Over:
		return "leaves goroutines blocked forever"
	case o.Verdict == gotest.Hangs:
		return "hangs"
	case o.Over:
		return "fails after it has returned"
	}
	return "fails"
}

// condition describes when a flaky test fails.
func condition(f *gotest.Finding) string {
	switch f.Cause {
	case gotest.CauseDelay:
		if n := len(f.Run.Holds); n > 1 {
			return fmt.Sprintf(" if goroutines are delayed %d times, by up to %s", n, formatDelay(f.Least))
		}
		return " if a goroutine is delayed by " + formatDelay(f.Least)
	case gotest.CauseSeed:
		return " with other random numbers, or another order of goroutines or map keys"
	case gotest.CauseStartTime:
		return " at some start times, such as " + f.Run.Clock.Format(time.RFC3339Nano)
	case gotest.CauseTick:
		return " if a new second begins between two reads of the clock"
	case gotest.CauseDate:
		return strings.TrimSuffix(" on "+f.Run.Clock.Format("2 January 2006 at 15:04:05 MST")+" with TZ="+f.Run.Zone, " with TZ=")
	case gotest.CauseZone:
		return " in the time zone " + f.Run.Zone
	case gotest.CauseOrder:
		return ", and passes alone"
	case gotest.CauseReplay:
		return " in the replayed run"
	default:
		if f.Outcome.Race {
			return ""
		}
		return " in a rare run; no single cause was confirmed"
	}
}

// explanation returns the lines that follow the headline of a failure, without its commands.
func (f *failure) explanation() (text []string) {
	switch o := f.outcome(); {
	case f.SameAs != "" && f.Logged == "":
		if text = append(text, "same cause as "+f.SameAs); !o.Race && len(o.Blocked) == 0 {
			text = slices.Concat(text, describeWait(f.Finding.Waits), describeOutcome(o, f.Test))
		}
	case f.simulated != nil:
		text = append(describeCause(f.Finding), describeOutcome(o, f.Test)...)
	default:
		text = append(text, output.Truncate(f.Message))
	}
	if found := f.Finding; found != nil && found.Failures > 0 {
		text = append(text, fmt.Sprintf("the scheduler and random numbers alone cause this failure in %d of %d runs", found.Failures, found.Seeds))
	}
	if f.Finding != nil && !f.Finding.Repeats {
		text = append(text, "a replay did not repeat this failure")
	}
	if f.Logged == notLogged {
		text = append(text, "this is not the failure in the log")
	}
	return append(text, truncated(f.Notes)...)
}

// details returns the indented lines that follow the headline of a finding. withNotes adds the test's notes.
func (found finding) details(withNotes bool) string {
	f := found.failures[0]
	text := append(f.explanation(), describeOthers(found.failures)...)
	if withNotes {
		text = append(text, found.test.notes()...)
	}
	if f.Again != "" && !(f.Status == statusOK && f.SameAs != "") {
		text = append(text, "again: "+f.Again)
	}
	if f.Natively != "" && (f.SameAs == "" || f.Logged != "") {
		text = append(text, "natively: "+f.Natively)
	}
	return indentedLines(text)
}

// notes returns the lines about a test that do not belong to one of its failures.
func (t *testReport) notes() []string {
	text := truncated(t.Notes)
	if t.NotRepeated != "" {
		text = append(text, "not repeated natively, because "+t.NotRepeated+"; -repeat-all repeats it, with any side effects")
	}
	return text
}

// goneHeadline describes a target that is gone.
const goneHeadline = "the failure in the log no longer occurs"

func (t *target) details() string {
	return indentedLines(append([]string{output.Truncate("in the log: " + t.Message)}, t.Search...))
}

func truncated(notes []string) (text []string) {
	for _, note := range withoutDuplicates(notes) {
		text = append(text, output.Truncate(note))
	}
	return text
}

func indentedLines(text []string) string {
	return indented(strings.Join(slices.DeleteFunc(text, func(line string) bool { return line == "" }), "\n"))
}

// describeOthers lists the failures of a group after the first.
func describeOthers(group []*failure) (text []string) {
	first := group[0]
	for _, f := range group[1:min(len(group), 1+maxListedSubtests)] {
		line := "also: " + f.Test
		if at := f.outcome().Place; at != first.outcome().Place || f.Test == first.Test {
			line += " at " + cmp.Or(at, f.outcome().Position(), f.Assertion)
		}
		if f.delay() > 0 {
			line += ", with a delay of " + formatDelay(f.delay())
		}
		text = append(text, line)
	}
	if more := len(group) - 1 - maxListedSubtests; more > 0 && first.Finding != nil && len(group) > gotest.MaxSubtests {
		text = append(text, fmt.Sprintf("and at least %d more; -v lists those that were searched", more))
	} else if more > 0 {
		text = append(text, fmt.Sprintf("and %d more; -v lists them", more))
	}
	return text
}

func atPlace(place, text string) string { return fmt.Sprintf("%-22s %s", place, text) }

// describeCause returns the positions that a finding, which may be nil, points to.
func describeCause(f *gotest.Finding) (text []string) {
	if f == nil || f.Outcome.Race { // the race report names the goroutines and lines
		return nil
	}
	for _, late := range f.Late {
		line := fmt.Sprintf("%s is delayed here by %s", late.Function, formatDelay(late.For))
		if late.AtStart {
			line = fmt.Sprintf("the goroutine that %s starts here begins %s late", late.Function, formatDelay(late.For))
		} else if late.Deferred {
			line += ", after this deferred call and before the next"
		} else if late.InCall {
			line += ", between evaluating the arguments and the call"
		} else if late.Started != "" {
			line += ", in the goroutine started at " + late.Started
		}
		if text = append(text, atPlace(late.Place, line)); late.Caller != "" {
			text = append(text, atPlace(late.Caller, "called from here"))
		} else if late.Origin != "" {
			text = append(text, atPlace(late.Origin, "this statement led to that goroutine"))
		}
	}
	text = append(text, describeWait(f.Waits)...)
	if at := f.Meanwhile; at != nil {
		text = append(text, atPlace(at.Place, at.Function+" gets here in the meantime"))
	} else if f.Waits == nil && len(f.Late) == 1 && f.Least > netsim.Millisecond {
		text = append(text, "no other code of the module runs in the meantime, so the failure depends on the elapsed time")
	}
	for _, at := range f.MapLoops {
		text = append(text, atPlace(at.Place, at.Function+" ranges over a map here, in random order"))
	}
	for _, at := range f.RandomCalls {
		text = append(text, atPlace(at.Place, at.Function+" uses random numbers here"))
	}
	return text
}

func describeWait(w *gotest.BlockedTestPosition) []string {
	if w == nil {
		return nil
	}
	text := []string{atPlace(w.Place, "the test waits here meanwhile: "+w.For)}
	if w.For == "sleep" {
		text[0] = atPlace(w.Place, "the test sleeps here instead of waiting for it")
	}
	if w.Caller != "" {
		text = append(text, atPlace(w.Caller, "called from here"))
	}
	return text
}

func describeOutcome(o *gotest.Outcome, test string) (text []string) {
	if o.Test != test && isPartOf(o.Test, topLevel(test)) {
		text = append(text, "in "+o.Test)
	}
	if o.Race {
		return append(text, o.Message)
	}
	if text = append(text, output.Truncate(o.Message)); o.Message == "" && o.Verdict == gotest.Fails {
		text = append(text, strings.TrimPrefix(o.Place+": the test failed without a message", ": "))
	}
	if o.Caller != "" && len(o.Blocked) == 0 {
		text = append(text, atPlace(o.Caller, "the test fails in this call"))
	}
	for i, g := range o.Blocked {
		if i == maxBlockedGoroutines {
			return append(text, "…")
		}
		text = append(text, fmt.Sprintf("%s [%s]:", words.Counted(g.Count, "goroutine"), g.For))
		for _, frame := range g.Stack {
			text = append(text, "  "+atPlace(frame.Place, frame.Function))
		}
		if g.Started != "" {
			text = append(text, "  "+atPlace(g.Started, "started here"))
		}
	}
	return text
}
