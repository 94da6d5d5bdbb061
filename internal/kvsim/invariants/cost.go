package invariants

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// Costs is a time profile of the rules. Times are summed over all seeds.
type Costs struct {
	Scenario string        `json:"scenario"`
	Seeds    uint64        `json:"seeds"`
	Failed   uint64        `json:"failed"` // seeds that failed, and so may have ended early
	Time     time.Duration `json:"ns"`     // total run time, without timing the rules
	Rules    []Cost        `json:"rules"`  // rules that were called, most expensive first
}

// Cost is the time spent in one rule's check and state updates.
type Cost struct {
	Name  string        `json:"name"`
	Calls uint64        `json:"calls"`
	Time  time.Duration `json:"ns"`
}

// costRounds is how many times each seed is timed. All rounds do the same work, so the shortest is the one least
// disturbed by other processes.
const costRounds = 3

// MeasureRules times the rules over the seeds first to last of a system returned by Find. now reads a monotonic
// clock. The measurement stops when ctx is done, but always completes the first seed.
func MeasureRules(ctx context.Context, of lab.System, first, last uint64, now func() time.Duration) Costs {
	return measureRuleCosts(ctx, of, rules, first, last, now)
}

func measureRuleCosts(ctx context.Context, of lab.System, all []*harness.Rule, first, last uint64, now func() time.Duration) Costs {
	costs := Costs{Scenario: of.Name(), Rules: make([]Cost, len(all))}
	meters, metered := make([]ruleTimer, len(all)), make([]*harness.Rule, len(all))
	for i, rule := range all {
		costs.Rules[i].Name, metered[i] = rule.Name, meters[i].wrapRule(rule, now)
	}
	for seed := first; ; seed++ {
		scenario := scenarioOf(of, seed)
		plain, timed := newRunnerWithRules(scenario, all), newRunnerWithRules(scenario, metered)
		var whole [costRounds]time.Duration
		var least []ruleTimer
		var verdict lab.Verdict
		for round := range whole {
			begin := now()
			verdict = plain.Run(seed).Verdict
			whole[round] = now() - begin
			clear(meters)
			timed.Run(seed)
			least = minTimers(least, meters)
		}
		costs.add(verdict, slices.Min(whole[:]), least)
		if seed == last || ctx.Err() != nil {
			break
		}
	}
	costs.Rules = slices.DeleteFunc(costs.Rules, func(c Cost) bool { return c.Calls == 0 })
	for c := range harness.PointersTo(costs.Rules) {
		c.Time = max(0, c.Time) // a rule may cost less than the measurement error
	}
	slices.SortStableFunc(costs.Rules, func(a, b Cost) int { return cmp.Compare(b.Time, a.Time) })
	return costs
}

// add adds the measurements of one seed.
func (c *Costs) add(verdict lab.Verdict, whole time.Duration, meters []ruleTimer) {
	c.Seeds++
	c.Time += whole
	if verdict != lab.Holds {
		c.Failed++
	}
	for i, m := range meters {
		c.Rules[i].Calls += m.calls
		c.Rules[i].Time += m.gross - m.overhead
	}
}

// scenarioOf returns the scenario that a system runs for a seed.
func scenarioOf(of lab.System, seed uint64) Scenario {
	if w, ok := of.(swarmSystem); ok {
		return w.chooseScenario(seed)
	}
	return of.(scenarioSystem).Scenario
}

// newRunnerWithRules returns a runner that checks only the given rules.
func newRunnerWithRules(s Scenario, all []*harness.Rule) *Runner {
	r := NewRunner(s)
	r.run.setRules(all)
	return r
}

// ruleTimer times the calls of a rule in one run. Reading the clock takes longer than most calls, so each call is
// followed by an empty measurement that estimates this overhead.
type ruleTimer struct {
	calls           uint64
	gross, overhead time.Duration
}

// wrapRule returns a copy of a rule whose calls are timed by m.
func (m *ruleTimer) wrapRule(original *harness.Rule, now func() time.Duration) *harness.Rule {
	count := func(begin, end, again time.Duration) {
		m.calls++
		m.gross += end - begin
		m.overhead += again - end
	}
	timed := *original
	timed.Check = func(r *harness.Run, o *harness.Observation) error {
		begin := now()
		err := original.Check(r, o)
		count(begin, now(), now())
		return err
	}
	timed.Updates = harness.StateUpdates{}
	for when, update := range original.Updates {
		timed.Updates[when] = func(r *harness.Run, o *harness.Observation) {
			begin := now()
			update(r, o)
			count(begin, now(), now())
		}
	}
	return &timed
}

// minTimers returns the element-wise minimum of least and round. least is nil in the first round.
func minTimers(least, round []ruleTimer) []ruleTimer {
	if least == nil {
		return slices.Clone(round)
	}
	for i, m := range round {
		least[i].gross, least[i].overhead = min(least[i].gross, m.gross), min(least[i].overhead, m.overhead)
	}
	return least
}
