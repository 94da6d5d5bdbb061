package mixed

import (
	"slices"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
	"github.com/sequitur-kv/sequitur/internal/kvsim/oracle"
	"github.com/sequitur-kv/sequitur/internal/kvsim/workload"
	"github.com/sequitur-kv/sequitur/internal/test/tier"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// TestRareAreasAreReached checks that the first seeds reach the parts of the core that only some modifiers exercise.
func TestRareAreasAreReached(t *testing.T) {
	tier.Slow(t)
	three := Scenario{ID: "mixed-three", Nodes: 3, Shards: 1}
	six := Scenario{ID: "mixed", Nodes: 6, Shards: 2}
	for _, test := range []struct {
		name      string
		base      Scenario
		modifiers []string
		isReached func(r *run) bool
	}{
		{"budget of records", three, []string{RareRequests}, hasRejectionForBudget},
		{"replay under one name", three, []string{RareRequests}, hasReplay(workload.Authenticated)},
		{"replay under another name", three, []string{RareRequests}, hasReplay(workload.Securing)},
		{"late copy of a released call", six, []string{Deadlines}, hasLateCopyAfterRelease},
		{"old revision of the same value", three, []string{Revisions}, hasCall(failsOnRepeatedValue)},
		{"replay of a previous value", six, []string{Revisions}, hasCall(replaysPreviousValue)},
		{"previous value above the limit", three, []string{Revisions}, hasCall(exceedsPreviousLimit)},
		{"child of several keys", six, []string{Revisions}, hasCall(func(c oracle.Call) bool { return slices.Contains(c.Listed, "n") })},
		{"leaving a queue", three, []string{RareRequests}, hasLeftQueue},
		{"expired decision", six, []string{RareRequests, harness.RareBranches}, hasExpiredDecision},
		{"repair of a counter or set", three, []string{RareRequests, harness.Rollback}, hasRepairedCounterOrSet},
	} {
		t.Run(test.name, func(t *testing.T) {
			s, err := test.base.WithParameters(test.modifiers)
			if err != nil {
				t.Fatal(err)
			}
			const seeds = 400
			for seed := range uint64(seeds) {
				c := s.Draw(seed)
				if r, _ := s.simulate(&c, lab.Options{}); test.isReached(r) {
					return
				}
			}
			t.Errorf("none of %d seeds of %s reaches it", seeds, s.ID)
		})
	}
}

func hasCall(matches func(oracle.Call) bool) func(r *run) bool {
	return func(r *run) bool { return slices.ContainsFunc(r.log.Calls, matches) }
}

func failsOnRepeatedValue(c oracle.Call) bool {
	return c.Status == oracle.Failed && c.Changes[0].Revision > 1 && oracle.FormatValue(c.Results[0].Value) == workload.RepeatedValue
}

func replaysPreviousValue(c oracle.Call) bool { return c.Replayed && c.Results[0].Previous != "" }

func exceedsPreviousLimit(c oracle.Call) bool {
	return c.Status == oracle.Failed && len(c.Changes) == 1 && c.Changes[0].If == oracle.Always &&
		len(c.Results[0].Value) == oracle.MaxPrevious+1
}

func hasRejectionForBudget(r *run) bool {
	return slices.ContainsFunc(r.log.Attempts, func(a workload.Attempt) bool {
		return a.Response != nil && a.Response.Status == wire.StatusFull && strings.HasPrefix(a.Response.Reason, "Idempotency records")
	})
}

// hasReplay returns a function that reports whether a write has been replayed through a node that received none of
// its earlier attempts.
func hasReplay(authentication workload.Authentication) func(r *run) bool {
	return func(r *run) bool {
		if r.log.Options.Authentication != authentication {
			return false
		}
		nodes := make(map[string][]int) // by idempotency key
		for i, call := range r.log.Calls {
			node := r.log.Attempts[i].Node
			if call.Replayed && len(nodes[call.ID]) > 0 && !slices.Contains(nodes[call.ID], node) {
				return true
			}
			nodes[call.ID] = append(nodes[call.ID], node)
		}
		return false
	}
}

// hasLateCopyAfterRelease reports whether a copy of a completed call was late even before its deadline.
func hasLateCopyAfterRelease(r *run) bool {
	for i, a := range r.log.Attempts {
		isCopy := r.plan[a.Operation].Request.(workload.Request).Kind == workload.Resend
		isLate := a.Response != nil && a.Response.Status == wire.StatusLate
		if !isCopy || !isLate {
			continue
		}
		write, _ := wire.ReadWrite(a.Request.Value)
		if a.Response.Clock.Millis() < min(write.Deadline, hidden.StreamCallOf(r.log.Calls[i].ID).End) {
			return true
		}
	}
	return false
}

func hasLeftQueue(r *run) bool {
	return slices.ContainsFunc(r.log.Attempts, func(a workload.Attempt) bool {
		if a.Request.Op != wire.OpChange || a.Response == nil || !a.Response.Status.Succeeded() {
			return false
		}
		write, err := wire.ReadWrite(a.Request.Value)
		return err == nil && write.Changes[0].Action == wire.Leave
	})
}

func hasExpiredDecision(r *run) bool { return r.World.ProbeHits(harness.ProbeDecisionExpired) > 0 }

func hasRepairedCounterOrSet(r *run) bool {
	for _, s := range r.Servers {
		for _, key := range s.Machine.Verification().Keys {
			if v := s.Machine.Lookup(key); v != nil && v.IsCounterOrSet() {
				return true
			}
		}
	}
	return false
}
