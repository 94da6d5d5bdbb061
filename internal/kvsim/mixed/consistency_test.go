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
		at 10s A-0 n1 write n0 put 10000000000000 within 4s id=auto default
		at 11s B-0 n1 read n0 within 4s default
		at 11s C-0 n1 read n0 within 1s
		at 11s D-0 n1 read n0 within 1s quorum once`)
	wantTrace(t, &r, map[string]string{"A-0": "ok, committed", "B-0": "-> ok, n0 = 1", "C-0": "ok, no quorum, n0 is absent", "D-0": "rejected"})
}

func TestDefaultWithoutQuorum(t *testing.T) {
	r := replay(t, "at 2s for 18s crash n2,n3", `
		at 10s A-0 n1 write n0 put 10000000000000 within 1s id=auto default
		at 10s B-0 n1 write n1 add 1 within 1s id=auto default
		at 10s C-0 n1 write n2 add 1 max=5 within 1s id=auto default once
		at 11s D-0 n1 read n0 within 1s default`)
	wantTrace(t, &r, map[string]string{"A-0": "w=1, no token -> ok", "B-0": "add 1, no token -> ok", "C-0": "rejected", "D-0": "ok, no quorum, n0 = 1"})
}

// TestNeedlessFallback checks that a default write may be plain, unless it is a probe.
func TestNeedlessFallback(t *testing.T) {
	for faults, allowed := range map[string]bool{
		"at 2s for 22s isolate n1 from n2,n3":                         false,
		"at 2s for 22s isolate n1 from n2,n3\nat 14s for 1s crash n2": true,
	} {
		s, c := threeNodes(t, faults, "at 17s A-0 n2 write n0 add 1 within 4s id=auto default aside")
		r, _ := s.simulate(&c, lab.Options{})
		r.log.Attempts[0].FellBack = true
		if v := r.checkFallbacks(); (v == nil) != allowed {
			t.Errorf("%q: got %+v, want allowed = %t", faults, v, allowed)
		}
	}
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
	isDefault := func(o lab.Operation) bool { return o.Request.(workload.Request).Default }
	if err != nil || s.ID != "mixed+consistency=all" || !slices.ContainsFunc(s.Draw(1).Operations, isDefault) {
		t.Errorf("got %v, %v, want a scenario with default calls", s, err)
	}
	if _, err := s.WithParameters([]string{"consistency=weak"}); err == nil {
		t.Error("consistency=weak is accepted")
	}
}
