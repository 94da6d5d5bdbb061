package invariants

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
)

// TestCosts uses a clock that only the rules and its own readings advance, so every cost is exact.
func TestCosts(t *testing.T) {
	var clock time.Duration
	now := func() time.Duration { clock += 25; return clock }
	takes := func(long time.Duration, err error) func(*harness.Run, *harness.Observation) error {
		return func(*harness.Run, *harness.Observation) error { clock += long; return err }
	}
	noted := 0
	all := []*harness.Rule{
		{Name: "free", At: harness.AtHeal, Check: takes(0, nil)},
		{Name: "idle", At: harness.AtOverrun, Check: takes(1000, nil)},
		{Name: "broken", At: harness.AtSettled, Severity: harness.SeverityMinor, Check: takes(7, errors.New("it is broken"))},
		{Name: "noting", At: harness.AtHeal, Check: takes(10, nil), Updates: harness.StateUpdates{harness.AtSettled: func(*harness.Run, *harness.Observation) {
			if clock += 100; noted < 2 { // simulate interference in the first round
				clock += time.Second
			}
			noted++
		}}},
	}
	costs := measureRuleCosts(context.Background(), brief().System(), all, 1, 2, now)
	want := []Cost{{"noting", 4, 220}, {"broken", 2, 14}, {"free", 2, 0}}
	if !slices.Equal(costs.Rules, want) || costs.Seeds != 2 || costs.Failed != 2 || costs.Time != 2*(25+117) {
		t.Errorf("%+v, want the rules %v", costs, want)
	}
	ended, end := context.WithCancel(context.Background())
	end()
	if costs := measureRuleCosts(ended, brief().System(), nil, 1, 1000, now); costs.Seeds != 1 || costs.Failed != 0 {
		t.Errorf("after the end of its context: %+v", costs)
	}
}

// TestCallsOfRules limits the rule calls per event, because a rule that runs on every step slows every sweep. See
// rule.go for narrower hooks.
func TestCallsOfRules(t *testing.T) {
	const most = 35
	var calls uint64
	for _, c := range MeasureRules(context.Background(), Standard().System(), 1, 1, func() time.Duration { return 0 }).Rules {
		calls += c.Calls
	}
	if events := NewRunner(Standard()).Run(1).Events; calls < events || calls > most*events {
		t.Errorf("%d calls of rules in %d events, want at most %d an event", calls, events, most)
	}
}
