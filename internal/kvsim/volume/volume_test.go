package volume

import (
	"slices"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/checker"
	"github.com/sequitur-kv/sequitur/internal/test/tier"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

var (
	outage    = Scenario{ID: "outage", Event: Outage, Nodes: 3, Regions: 3}
	restoring = Scenario{ID: "restore", Event: Restore, Nodes: 6, Regions: 3}
	expiry    = Scenario{ID: "expiry", Event: Expiry, Nodes: 3, Regions: 1}
)

// parse returns the case of a capsule's text.
func parse(s Scenario, text string) (lab.Case, error) {
	capsule, err := lab.ParseCapsule(text, func(string) (lab.System, error) { return s, nil })
	return capsule.Case, err
}

func TestCapsuleReplaysTheRun(t *testing.T) {
	tier.Slow(t)
	for _, s := range []Scenario{restoring, expiry} {
		capsule, result := lab.Capsule{System: s, Case: s.Draw(1)}, s.Run(1)
		if capsule.Expect(&result); result.Verdict != lab.Holds {
			t.Fatalf("%s: %s", s.ID, result.Failure.Headline())
		}
		if result.Answered < 500 {
			t.Errorf("%s: %d requests succeeded, want at least 500", s.ID, result.Answered)
		}
		c, err := parse(s, capsule.Format())
		if err != nil {
			t.Fatal(err)
		}
		if again := s.Replay(&c, lab.Options{}); again.Digest != result.Digest {
			t.Errorf("%s: the digest of the capsule is %x, want %x", s.ID, again.Digest, result.Digest)
		}
	}
}

// TestMostValuesStayCold checks that a rebuild and a restore pass the memory rule with an eighth of the memory.
func TestMostValuesStayCold(t *testing.T) {
	tier.Slow(t)
	for _, s := range []Scenario{{ID: "replacement", Event: Replacement, Nodes: 4, Regions: 3}, restoring} {
		s = s.WithColdValues()
		c := s.Draw(1)
		r := s.newRun(&c)
		result := r.simulate(lab.Options{})
		if result.Verdict != lab.Holds {
			t.Fatalf("%s: %+v", s.ID, result.Failure)
		}
		for _, n := range r.nodes {
			usage := n.Machine.Usage()
			if usage.ColdBytes <= usage.ResidentBytes {
				t.Errorf("%s: %s has %+v, want mostly cold values", s.ID, n.name, usage)
			}
		}
	}
}

func TestInvalidCapsules(t *testing.T) {
	const header = "capsule 1\nscenario outage\nseed 1\nexpect holds\nfaults\n"
	for text, want := range map[string]string{
		"operations\nat 1s loader-0 n1 fill within 1s":                "a kind and a number",
		"operations\nat 1s loader-0 n1 empty 5 within 1s":             "unknown operation",
		"operations\nat 1s loader-0 n1 fill 0 within 1s":              "from 1 to 100000",
		"operations\nat 1s writer-0 n1 mix 5 within 1s first=1":       "unknown option",
		"operations\nat 1s loader-0 n1 fill 100 within 1s first=2000": "needs 2100 keys",
		"operations\nat 15s operator-0 n1 reshard 1 within 1s":        "must begin by",
		"at 1s kill n1\noperations":                                   "kill is not allowed",
	} {
		c, err := parse(outage, header+text)
		if err == nil {
			err = outage.newRun(&c).validate()
		}
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got error %v, want one with %q", text, err, want)
		}
	}
}

// TestLagRuleNoticesLowLimits runs nodes that keep too little in flight. Planted bugs test all three rules with faulty
// code.
func TestLagRuleNoticesLowLimits(t *testing.T) {
	for _, s := range []Scenario{outage, restoring} {
		c := s.Draw(1)
		r := s.newRun(&c)
		r.scale.config.Limits.Pulls, r.scale.config.Limits.ImportWindow = 1, 4
		if got := r.simulate(lab.Options{}).Failure.Rule(); got != lagRule.Name {
			t.Errorf("%s violates %q, want %s", s.ID, got, lagRule.Name)
		}
	}
}

// TestSafetyRulesNoticeWrongData corrupts the records of a correct run.
func TestSafetyRulesNoticeWrongData(t *testing.T) {
	c := outage.Draw(1)
	r := outage.newRun(&c)
	if result := r.simulate(lab.Options{}); result.Verdict != lab.Holds {
		t.Fatal(result.Failure.Headline())
	}
	mayVanish := r.keysThatMayVanish()

	// A session reads one key of a transaction from another session, and misses the other.
	at := slices.IndexFunc(r.calls, func(c call) bool {
		return c.isWrite && len(c.keys) == 2 && c.outcome == checker.Acknowledged && !mayVanish[c.keys[0]] && !mayVanish[c.keys[1]]
	})
	r.calls = append(r.calls, call{session: r.newSession(), keys: r.calls[at].keys, sent: c.End, outcome: checker.Acknowledged, found: []int{at + 1, 0}})
	if r.checkHistory() == nil {
		t.Errorf("%s accepts half of a transaction", causalRule.Name)
	}

	key := r.calls[at].keys[0]
	r.nodes[0].disk.versions[key] = nil
	if r.nodes[0].checkApplied(r.newestVersions()) == nil {
		t.Errorf("%s accepts a missing record", appliedRule.Name)
	}
	if r.checkConvergence() == nil {
		t.Errorf("%s accepts a replica that lacks a key", convergenceRule.Name)
	}
	r.nodes[1].disk.versions[key], r.nodes[2].disk.versions[key] = nil, nil
	if r.checkConvergence() == nil {
		t.Errorf("%s accepts the loss of an acknowledged write", convergenceRule.Name)
	}
}

// TestFaultsInterruptTransfers checks that the triggers of the generated faults fire.
func TestFaultsInterruptTransfers(t *testing.T) {
	tier.Slow(t)
	seed := uint64(1)
	isTriggered := func(f netsim.Fault) bool { return f.When.Probe != "" }
	for !slices.ContainsFunc(outage.Draw(seed).Faults, isTriggered) {
		seed++
	}
	if !slices.ContainsFunc(outage.Run(seed).Faults, func(f netsim.FaultReport) bool { return isTriggered(f.Fault) && f.Touched > 0 }) {
		t.Errorf("seed %d: no part of a transfer triggered a fault", seed)
	}
}
