package invariants

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// TestExemptionNeedsItsCause checks that a fault justifies an exemption only if it has the right kind, had an effect,
// hit the right node, and was recent.
func TestExemptionNeedsItsCause(t *testing.T) {
	const anywhere = ^netsim.NodeSet(0)
	for _, test := range []struct {
		faults    string
		exemption *harness.Exemption
		since     netsim.Time
		at        netsim.NodeSet
		want      bool
	}{
		{"at 4s for 1s crash n1", harness.RemovedWithoutHandover, 6 * second, anywhere, true},
		{"at 4s for 1s crash n1", harness.RemovedWithoutHandover, 11 * second, anywhere, false},
		{"at 4s for 1s crash n1", harness.StopDisturbed, 7 * second, anywhere, false},
		{"at 4s for 1s crash n1", harness.LostForGood, 0, anywhere, false},
		{"at 4s for 1s wipe n1", harness.LostForGood, 50 * second, netsim.Nodes(0), true},
		{"at 4s for 1s wipe n1", harness.LostForGood, 0, netsim.Nodes(1), false},
		{"at 4s for 3s delay 900ms all", harness.StopDisturbed, 0, anywhere, true},
		{"at 4s for 3s delay 5ms all", harness.StopDisturbed, 0, anywhere, false},
		{"at 4s for 1ns block n1 -> n2", harness.StopDisturbed, 0, anywhere, false},
	} {
		r, _ := runWritesWithFaults(t, test.faults)
		if got := r.ExemptAt(test.exemption, test.since, test.at); got != test.want {
			t.Errorf("%s, %s since %v: got %t", test.faults, test.exemption.Name, test.since, got)
		}
	}
}

// TestRunListsItsExemptions checks that a result quotes the fault behind an exemption, and that a run with harmless
// faults needs none.
func TestRunListsItsExemptions(t *testing.T) {
	_, result := runWritesWithFaults(t, "at 20s for 1s wipe n1")
	if !slices.ContainsFunc(result.Excused, func(line string) bool {
		return strings.HasPrefix(line, "lost-for-good, first at ") && strings.HasSuffix(line, `justified by "at 20s for 1s wipe n1"`)
	}) || result.Tally.At("excuse lost-for-good: wipe", 0) != 1 {
		t.Errorf("with a lost disk: %q", result.Excused)
	}
	if _, result = runWritesWithFaults(t, "at 4s for 6s isolate n1"); len(result.Excused) > 0 {
		t.Errorf("with a partition: %q", result.Excused)
	}
}

// TestCapsuleOfRemovedRule checks that such a capsule loads and runs, and is not reported as fixed.
func TestCapsuleOfRemovedRule(t *testing.T) {
	for _, r := range rules {
		if IsRemovedRule(r.Name) {
			t.Errorf("the rule %s is listed as removed", r.Name)
		}
	}
	text := regexp.MustCompile(`(?m)^expect .*`).ReplaceAllString(read(t, "../testdata/holds/expired-for-one-token.capsule"), "expect violated answer.is_prompt")
	capsule, err := parseCapsule(text)
	if err != nil {
		t.Fatal(err)
	}
	result := capsule.Run(nil)
	if got := capsule.DescribeMismatch(&result, true); !strings.Contains(got, "answer.is_prompt has been removed") {
		t.Errorf("got %q", got)
	}
}

// TestAcceptedFailureNeedsItsCause replays runs in which a rule accepts a failed request. The rule must reject the same
// response if the cause is missing.
func TestAcceptedFailureNeedsItsCause(t *testing.T) {
	for _, test := range []struct {
		capsule, rule string
		removeCause   injector
	}{
		{"forwarded-command-returns", "audit.every_question_is_answered", forgetReturnedCommands},
		{"newer-version-behind-unreadable-write", "stop.disturbs_nobody", changeUnreadableKey},
	} {
		t.Run(test.capsule, func(t *testing.T) {
			capsule, err := parseCapsule(read(t, "../testdata/holds/"+test.capsule+".capsule"))
			if err != nil {
				t.Fatal(err)
			}
			rule := ruleNamed(test.rule)
			pending := map[string][]injector{rule.Name: {test.removeCause}}
			planted := slices.Clone(rules)
			planted[slices.Index(rules, rule)] = withInjectors(t, rule, pending)

			runner := capsule.System.Runner().(*Runner)
			runner.run.setRules(planted)
			if result := runner.Replay(&capsule.Case, lab.Options{}); result.Failure != nil {
				t.Fatal(result.Failure.Headline())
			}
			if len(pending) > 0 {
				t.Error("the run no longer has the failed request")
			}
		})
	}
}

// forgetReturnedCommands makes a node appear overloaded although no command has come back to its forwarder.
func forgetReturnedCommands(r *run, o *harness.Observation) func() {
	if o.Status() != wire.StatusOverloaded {
		return nil
	}
	var undos []func()
	for i := range r.opStates {
		undos = append(undos, replace(&r.opStates[i].CameBack, false))
	}
	return undoAll(undos...)
}

// changeUnreadableKey makes a read appear to have failed on a key that no replica has trouble reading.
func changeUnreadableKey(r *run, o *harness.Observation) func() {
	if o.Response == nil || !o.Response.Unreadable {
		return nil
	}
	return replace(&r.opStates[o.Number].Request.Key, "readable")
}
