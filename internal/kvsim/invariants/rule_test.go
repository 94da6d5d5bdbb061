package invariants

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
	"github.com/sequitur-kv/sequitur/internal/test/tier"
)

// injector injects a violation into a real run, at a moment when the rule holds. It returns a function that undoes the
// change, or nil if the moment is unsuitable.
type injector func(r *run, o *harness.Observation) (undo func())

// finalInjector permanently injects a violation into a finished run.
type finalInjector func(t *testing.T, r *run)

// The injectors that show that each rule can fail, by rule name. There is at least one for each way in which a rule can
// fail.
var (
	injectorsOf     = map[string][]injector{}
	finalInjectorOf = map[string]finalInjector{}
)

// injectDuringRun registers injectors for a rule. Its result lets a package-level declaration call it.
func injectDuringRun(name string, injectors ...injector) bool {
	injectorsOf[name] = append(injectorsOf[name], injectors...)
	return true
}

// injectAfterRun registers the finalInjector of a rule.
func injectAfterRun(name string, inject finalInjector) bool {
	finalInjectorOf[name] = inject
	return true
}

func ruleNamed(name string) *harness.Rule {
	return rules[slices.IndexFunc(rules, func(r *harness.Rule) bool { return r.Name == name })]
}

// scenarioNamed returns the named scenario or mix, and panics if there is none.
func scenarioNamed(name string) Scenario {
	s, err := ScenarioNamed(name)
	if err != nil {
		panic(err)
	}
	return s
}

// TestRulesAreComplete checks that each rule has a unique name, a section of SPEC.md, a description, a scenario and an
// injector.
func TestRulesAreComplete(t *testing.T) {
	spec, names, covered := read(t, "../../../SPEC.md"), map[string]bool{}, map[string]bool{}
	for _, r := range rules {
		s, err := ScenarioNamed(cmp.Or(r.Scenario, "standard"))
		switch {
		case names[r.Name]:
			t.Errorf("two rules are named %s", r.Name)
		case !strings.Contains(spec, fmt.Sprintf("\n## %d. ", r.Spec)):
			t.Errorf("%s: SPEC.md has no section %d", r.Name, r.Spec)
		case !strings.HasSuffix(r.Description, ".") || r.At == 0 || r.Check == nil:
			t.Errorf("%s lacks a description, hooks or a check function", r.Name)
		case err != nil || !s.checks(r):
			t.Errorf("%s is not checked in its own scenario: %v", r.Name, err)
		case len(injectorsOf[r.Name]) == 0 && finalInjectorOf[r.Name] == nil:
			t.Errorf("%s has no injector that shows that it can fail: add one to the tests of the group %s", r.Name, r.Group)
		}
		names[r.Name], covered[strconv.Itoa(r.Spec)] = true, true
	}
	for _, name := range slices.Concat(slices.Collect(maps.Keys(injectorsOf)), slices.Collect(maps.Keys(finalInjectorOf))) {
		if !names[name] {
			t.Errorf("%s has an injector, but is not a rule", name)
		}
	}
	// §1 only defines terms, each scenario requires the coverage probes of §32, the tests of httpnode cover §31 (TLS and
	// authentication), and the oracle checks §23 to §25.
	withoutRules := []string{"1", "23", "24", "25", "31", "32"}
	for _, section := range regexp.MustCompile(`(?m)^## (\d+)\. `).FindAllStringSubmatch(spec, -1) {
		if !covered[section[1]] && !slices.Contains(withoutRules, section[1]) {
			t.Errorf("no rule checks §%s of SPEC.md", section[1])
		}
	}
}

func read(t *testing.T, file string) string {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// TestEveryRuleCanFail runs each injector at the first suitable moment of the rule's scenario. The rule must hold
// before, fail with the injected violation, and hold again after it is undone.
func TestEveryRuleCanFail(t *testing.T) {
	tier.Long(t)
	scenarios := map[string]bool{}
	for _, r := range rules {
		scenarios[cmp.Or(r.Scenario, "standard")] = true
	}
	for name := range scenarios {
		pending, planted := map[string][]injector{}, slices.Clone(rules)
		for i, r := range rules {
			if cmp.Or(r.Scenario, "standard") == name && len(injectorsOf[r.Name]) > 0 {
				pending[r.Name] = injectorsOf[r.Name]
				planted[i] = withInjectors(t, r, pending)
			}
		}
		runner := NewRunner(scenarioNamed(name))
		runner.run.setRules(planted)
		for seed := uint64(0); seed < 200 && len(pending) > 0; seed++ {
			if result := runner.Run(seed); result.Failure != nil {
				t.Fatalf("%s, seed %d: %s\n%s", name, seed, result.Failure.Headline(), result.Failure.Explanation)
			}
		}
		for rule, left := range pending {
			t.Errorf("%s: %d of its injectors found no suitable moment in %s", rule, len(left), name)
		}
	}
}

// withInjectors wraps a rule so that every check also tries the rule's remaining injectors.
func withInjectors(t *testing.T, original *harness.Rule, pending map[string][]injector) *harness.Rule {
	hooked := *original
	hooked.Check = func(h *harness.Run, o *harness.Observation) error {
		r, err := h.Workload.(*run), original.Check(h, o)
		var left []injector
		for _, inject := range pending[hooked.Name] {
			undo := inject(r, o)
			if undo == nil {
				left = append(left, inject)
				continue
			}
			mustFail(t, original, r, o)
			undo()
			if again := original.Check(r.Run, o); again != nil {
				t.Errorf("%s still fails after the violation was undone: %v", hooked.Name, again)
			}
		}
		if pending[hooked.Name] = left; len(left) == 0 {
			delete(pending, hooked.Name)
		}
		return err
	}
	return &hooked
}

func mustFail(t *testing.T, rule *harness.Rule, r *run, o *harness.Observation) {
	t.Helper()
	if err := rule.Check(r.Run, o); err == nil {
		t.Errorf("%s does not detect an injected violation", rule.Name)
	} else {
		plainWords(t, err.Error())
	}
}

// TestEveryWreckIsNoticed applies each finalInjector to a run that passed, and expects its rule to fail.
func TestEveryWreckIsNoticed(t *testing.T) {
	tier.Slow(t)
	for name, inject := range finalInjectorOf {
		t.Run(name, func(t *testing.T) {
			rule := ruleNamed(name)
			s := scenarioNamed(cmp.Or(rule.Scenario, "standard"))
			s.Audits = 0 // check the state as it was when the cluster settled
			r := finishedRunOf(t, s)
			o := &harness.Observation{Hook: rule.At, Server: r.Servers[0]}
			if err := rule.Check(r.Run, o); err != nil {
				t.Fatalf("the rule fails in a healthy run: %v", err)
			}
			inject(t, r)
			mustFail(t, rule, r, o)
		})
	}
}

// TestEveryHookFires checks that every hook fires, since a rule whose hook never fires cannot fail.
func TestEveryHookFires(t *testing.T) {
	tier.Slow(t)
	var fired harness.Hook
	listeners := []*harness.Rule{{Updates: harness.StateUpdates{1<<harness.NumHooks - 1: func(_ *harness.Run, o *harness.Observation) { fired |= o.Hook }}}}
	for _, name := range []string{"listing", "restoring", "rolling-two", "abandoned", "membership", "conditional"} {
		runner := NewRunner(scenarioNamed(name))
		runner.run.setRules(listeners)
		for seed := range uint64(4) {
			runner.Run(seed)
		}
	}
	if missed := (1<<harness.NumHooks - 1) &^ fired &^ harness.AtOverrun; missed != 0 { // see TestMessageStormIsDetected
		t.Errorf("the hooks %b never fire", missed)
	}
}

// TestSeverities checks, for each severity, whether a violation stops the run and which violation is reported.
func TestSeverities(t *testing.T) {
	fails := func(name string, w harness.Severity, at harness.Hook) *harness.Rule {
		return &harness.Rule{Name: name, Severity: w, At: at, Check: func(*harness.Run, *harness.Observation) error { return errors.New("the rule is violated") }}
	}
	for _, test := range []struct {
		rules   []*harness.Rule
		named   string
		settles bool
	}{
		{[]*harness.Rule{fails("a", harness.SeverityFatal, harness.AtStep), fails("b", harness.SeverityGuard, harness.AtStep)}, "b", false},
		{[]*harness.Rule{fails("a", harness.SeverityNonFatal, harness.AtStep), fails("b", harness.SeverityFatal, harness.AtNewWrite)}, "a", true},
		{[]*harness.Rule{fails("a", harness.SeverityMinor, harness.AtStep), fails("b", harness.SeverityFatal, harness.AtNewWrite)}, "b", false},
		{[]*harness.Rule{fails("a", harness.SeverityMinor, harness.AtStep)}, "a", true},
		{[]*harness.Rule{fails("a", harness.SeverityMinor, harness.AtHeal)}, "a", true}, // AtHeal has no server
	} {
		runner := NewRunner(brief())
		runner.run.setRules(test.rules)
		result := runner.Run(1)
		if settled := runner.run.World.Now() >= runner.scenario.Settled; result.Failure == nil || result.Failure.Name != test.named || settled != test.settles {
			t.Errorf("want rule %s and settled = %t; got %v and %t", test.named, test.settles, result.Failure, settled)
		}
	}
}

// TestRuleThatPanics checks that the failure identifies the rule that panicked.
func TestRuleThatPanics(t *testing.T) {
	misplaced := *ruleNamed("reply.answers_an_open_request")
	misplaced.At = harness.AtStep // AtStep has no response
	runner := NewRunner(brief())
	runner.run.setRules([]*harness.Rule{&misplaced})
	if f := runner.Run(1).Failure; f == nil || !strings.HasPrefix(f.Explanation, "the rule reply.answers_an_open_request panicked") {
		t.Errorf("%+v", f)
	}
}

// TestWatchNextStep checks that AtChange skips most steps, but none that changes the configuration or follows a call
// of WatchNextStep.
func TestWatchNextStep(t *testing.T) {
	type due bool
	var steps, changes, missed int
	runner := NewRunner(Standard())
	runner.run.setRules([]*harness.Rule{{Updates: harness.StateUpdates{
		harness.AtStep: func(_ *harness.Run, o *harness.Observation) {
			s, isDue := o.Server, harness.ProcessState[due](o.Server)
			steps++
			*isDue = *isDue || s.Adopted != s.Former
		},
		harness.AtChange: func(_ *harness.Run, o *harness.Observation) {
			changes++
			*harness.ProcessState[due](o.Server) = false
		},
		harness.AtOutput: func(_ *harness.Run, o *harness.Observation) {
			isDue := harness.ProcessState[due](o.Server)
			if *isDue {
				missed++
			}
			if *isDue = steps%50 == 0; *isDue {
				o.Server.WatchNextStep()
			}
		},
	}}})
	runner.Run(1)
	if missed > 0 || changes == 0 || changes > steps/4 {
		t.Errorf("AtChange fired in %d of %d steps, and missed %d", changes, steps, missed)
	}
}
