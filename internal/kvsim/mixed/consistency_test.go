package mixed

import (
	"slices"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/internal/kvsim/oracle"
	"github.com/sequitur-kv/sequitur/internal/kvsim/workload"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// wantTrace checks that a run has passed, and that the last call of each named operation has the given text.
func wantTrace(t *testing.T, r *lab.Result, want map[string]string) {
	t.Helper()
	if r.Verdict != lab.Holds {
		t.Errorf("got %v: %+v", r.Verdict, r.Failure)
	}
	last := make(map[string]string)
	for _, e := range r.Story {
		name, _, _ := strings.Cut(e.Text, " ")
		last[name] = e.Text
	}
	for name, text := range want {
		if !strings.Contains(last[name], text) {
			t.Errorf("%s ends with %q, want %q", name, last[name], text)
		}
	}
}

// TestStrongScenario checks that the clients of a strong run send no plain write and no causal read.
func TestStrongScenario(t *testing.T) {
	reads := 0
	s := Scenario{ID: "mixed-strong", Nodes: 3, Shards: 1, Consistency: workload.Strong, ObserveHistory: func(h *oracle.History) {
		for _, c := range h.Calls {
			if c.Changes != nil && !c.IsCommand() || len(c.Keys) == 1 && !c.Strong && c.Status == oracle.OK && !c.Barrier {
				t.Errorf("%+v is not strong", c)
			}
			if c.Strong && c.Status == oracle.OK {
				reads++
			}
		}
	}}
	if r := s.Run(1); r.Verdict != lab.Holds || reads < 20 {
		t.Errorf("got %v %+v with %d strong reads", r.Verdict, r.Failure, reads)
	}
}

func TestClientsLeaveAnIsolatedNode(t *testing.T) {
	r := replay(t, "at 2s for 18s isolate n1 from n2,n3", `
		at 10s A-0 n1 write n0 put 10000000000000 within 3s id=auto quorum
		at 14s B-0 n1 read n0 within 3s quorum
		at 11s C-0 n1 read n0 within 1s
		at 11s D-0 n1 read n0 within 1s quorum once`)
	wantTrace(t, &r, map[string]string{"A-0": "ok, committed", "B-0": "-> ok, n0 = 1", "C-0": "ok, no quorum, n0 is absent", "D-0": "rejected"})
}

func TestWritesWithoutQuorum(t *testing.T) {
	r := replay(t, "at 4s for 16s crash n2,n3", `
		at 2s A-0 n1 write s0 insert "A-0" within 1s
		at 2s A-1 n1 write n2 put 10000000000000 within 1s
		at 10s A-2 n1 write n0 put 10000000000000 within 1s
		at 10s B-0 n1 write n1 add 1 within 1s w=1
		at 10s C-0 n1 write n1 add 3 within 1s once
		at 10s D-0 n1 write s0 delete within 1s w=1 once
		at 11s E-0 n1 write n1 delete within 1s id=auto once`)
	wantTrace(t, &r, map[string]string{
		"A-0": "-> ok, committed",
		"A-1": "-> ok, n2 was absent",
		"A-2": "-> ok, not confirmed",
		"B-0": "w=1, no token -> ok",
		"C-0": "rejected",
		"D-0": "rejected (The key is guarded",
		"E-0": "rejected",
	})
}

func TestStreamsTouchesAndRanges(t *testing.T) {
	r := replay(t, "", `
		at 2s A-0 n1 write n0 put 10000000000000 ttl=1 within 1s id=auto quorum stream
		at 2s A-1 n1 write n0 touch ttl=3 within 1s id=auto stream
		at 2s A-2 n2 resend within 1s stream
		at 3s A-3 n1 write n0 put 20000000000000 keep-ttl and n1 add 1 and n2 add 1 within 1s
		at 4s B-0 n3 list within 1s quorum end=n2 limit=1 reversed
		at 4s B-1 n3 read n0 n1 within 1s quorum
		at 6s B-2 n3 read n0 within 1s quorum`)
	wantTrace(t, &r, map[string]string{"A-2": "key reused", "B-0": "-> ok, n1 = 1 at", "B-1": "n0 = 20000000000000, n1 = 1", "B-2": "n0 is absent"})
}

func TestConsistencyParameter(t *testing.T) {
	s, err := Scenario{ID: "mixed", Nodes: 6, Shards: 2}.WithParameters([]string{"consistency=all"})
	isAvailable := func(o lab.Operation) bool { return o.Request.(workload.Request).Concern == "1" }
	if err != nil || s.ID != "mixed+consistency=all" || !slices.ContainsFunc(s.Draw(1).Operations, isAvailable) {
		t.Errorf("got %v, %v, want a scenario with available calls", s, err)
	}
	if _, err := s.WithParameters([]string{"consistency=weak"}); err == nil {
		t.Error("consistency=weak is accepted")
	}
}
