package kvsim

import (
	"slices"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/netsim"
)

// withoutCause takes the faults of a run away, and its changes, at a moment at which a rule has needed them.
func withoutCause(name string) bool {
	return breaks(name, func(r *run, o *observation) func() {
		quiet := r.impact
		quiet.reports, quiet.reported = []netsim.FaultReport{}, r.world.Events()
		quiet.expelled, quiet.changed, quiet.formed = false, -r.scenario.End, -r.scenario.End
		asks := func() func() { return replace(runState[progressAsked](r), 0) }
		if name == "unready.has_a_cause" {
			asks = func() func() { return replace(&o.server.hot.readinessAsked, 0) }
		}
		return ifJudged(name, r, o, all(asks(), replace(&r.impact, quiet)))
	})
}

var (
	_ = withoutCause("loss.has_a_cause")
	_ = withoutCause("life.ends_for_a_cause")
	_ = withoutCause("failure.has_a_cause")
	_ = withoutCause("suspicion.has_a_cause")
	_ = withoutCause("unready.has_a_cause")
	_ = withoutCause("change.goes_on")
	_ = withoutCause("answer.is_prompt")
	_ = withoutCause("watch.is_prompt")
)

var _ = breaks("join.has_a_cause", func(r *run, o *observation) func() { // a node that joins late was deleted before
	enter, ok := o.entry.(view.Enter)
	if !ok || o.server == nil {
		return nil
	}
	return ifJudged("join.has_a_cause", r, o, replace(runState[deleted](r), deleted{servers: netsim.Nodes(r.serverAt(enter.Address))}))
})

// TestWhatAnExcuseRestsOn: only a fault of its kinds that has touched something counts, at the right node and not long ago.
func TestWhatAnExcuseRestsOn(t *testing.T) {
	for _, test := range []struct {
		faults string
		excuse *excuse
		since  netsim.Time
		at     netsim.NodeSet
		want   bool
	}{
		{"at 4s for 1s crash n1", inDoubt, 6 * second, anywhere, true},
		{"at 4s for 1s crash n1", inDoubt, 11 * second, anywhere, false},
		{"at 4s for 1s crash n1", lostForGood, 0, anywhere, false},
		{"at 4s for 1s wipe n1", lifeIsOver, 50 * second, netsim.Nodes(0), true},
		{"at 4s for 1s wipe n1", lifeIsOver, 0, netsim.Nodes(1), false},
		{"at 4s for 3s delay 900ms all", inDoubt, 0, anywhere, true},
		{"at 4s for 3s delay 5ms all", inDoubt, 0, anywhere, false},
		{"at 4s for 1ns block n1 -> n2", inDoubt, 0, anywhere, false},
	} {
		r, _ := stopsOf(t, test.faults)
		bare := *test.excuse
		bare.grounds = nil
		if got := r.excusedAt(&bare, test.since, test.at); got != test.want {
			t.Errorf("%s, %s since %v: %t", test.faults, bare.name, test.since, got)
		}
	}
}

// TestARunNamesItsExcuses: the result quotes the fault, and a run without faults has no excuse that needs one.
func TestARunNamesItsExcuses(t *testing.T) {
	_, result := stopsOf(t, "at 4s for 6s isolate n1")
	if !slices.ContainsFunc(result.Excused, func(line string) bool {
		return strings.HasPrefix(line, "looks-down, first at ") && strings.HasSuffix(line, `in suspicion.has_a_cause: justified by "at 4s for 6s isolate n1"`)
	}) || result.Tally.At("excuse looks-down: isolate", 0) != 1 {
		t.Errorf("%q", result.Excused)
	}
	if _, result = stopsOf(t, "at 4s for 1s duplicate 1/2 all"); slices.ContainsFunc(result.Excused, func(line string) bool { return strings.Contains(line, `"`) }) {
		t.Errorf("%q", result.Excused)
	}
}

var _ = breaks("refusal.is_passed_on", func(r *run, o *observation) func() {
	if o.response.Status != wire.StatusFull {
		return nil
	}
	return ifJudged("refusal.is_passed_on", r, o, answersWith(wire.StatusUnknown)(r, o))
})
