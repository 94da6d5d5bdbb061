package invariants

import (
	"cmp"
	"errors"
	"io"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/kvsim/disaster"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
	"github.com/sequitur-kv/sequitur/internal/kvsim/noderules"
	"github.com/sequitur-kv/sequitur/internal/kvsim/writerules"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// workloadRule is a harness.Rule that also reads the plan and the history of this package's workload.
type workloadRule struct {
	name        string
	spec        int
	description string
	scenario    string

	at      harness.Hook
	check   func(r *run, o *harness.Observation) error
	updates stateUpdatesOf

	only            func(s *Scenario) bool
	severity        harness.Severity
	needsHonestDisk bool
}

// stateUpdatesOf is like harness.StateUpdates, for a workloadRule.
type stateUpdatesOf map[harness.Hook]func(r *run, o *harness.Observation)

// The rules of all layers, and by name the field only of each rule of this package. They do not change after
// initialization.
var (
	rules      = harness.MergeRules(noderules.Rules(), writerules.Rules(), disaster.Rules())
	conditions = make(map[string]func(s *Scenario) bool)
)

// define adds a rule to a group. Its result lets a package-level declaration call it.
func define(group harness.RuleGroup, w workloadRule) *harness.Rule {
	conditions[w.name] = w.only
	return rules.Define(group, harness.Rule{
		Name: w.name, Spec: w.spec, Description: w.description, Scenario: w.scenario, Severity: w.severity, NeedsHonestDisk: w.needsHonestDisk,
		At: w.at, Check: func(r *harness.Run, o *harness.Observation) error { return w.check(r.Workload.(*run), o) }, Updates: observer(w.updates).Updates,
	})
}

// observer returns a rule that only updates state.
func observer(updates stateUpdatesOf) *harness.Rule {
	observer := &harness.Rule{Updates: harness.StateUpdates{}}
	for when, update := range updates {
		observer.Updates[when] = func(r *harness.Run, o *harness.Observation) { update(r.Workload.(*run), o) }
	}
	return observer
}

// checks reports whether a rule applies to the scenario.
func (s *Scenario) checks(r *harness.Rule) bool {
	if condition, isOwn := conditions[r.Name]; isOwn && (s.SendsChanges || condition != nil && !condition(s)) {
		return false
	}
	return r.Only == nil || r.Only(&s.Cluster)
}

// Rule describes a rule, for display.
type Rule struct {
	Name     string `json:"name"`
	Promise  string `json:"promise"`
	Spec     int    `json:"spec"`
	Says     string `json:"says"`
	Scenario string `json:"scenario"`
	Lesser   bool   `json:"lesser"`   // a violation is reported only if nothing worse follows
	Trusting bool   `json:"trusting"` // not checked after a disk has falsely reported a sync
}

// Rules describes the invariants.
func Rules() (all []Rule) {
	for _, r := range rules {
		group, _, _ := strings.Cut(string(r.Group), "/")
		all = append(all, Rule{r.Name, group, r.Spec, r.Description, cmp.Or(r.Scenario, "standard"), r.Severity == harness.SeverityMinor, r.NeedsHonestDisk})
	}
	return all
}

// failureAsError converts a failure to an error, mapping nil to nil.
func failureAsError(f *lab.Failure) error {
	if f == nil {
		return nil
	}
	return f
}

// failureAtClient is like failureAsError, but attributes a failure that names an operation to its client.
func (r *run) failureAtClient(f *lab.Failure) error {
	if f != nil && f.Operation > 0 {
		f.Where = r.Names[r.clientNode(r.plan[f.Operation-1].Client)]
	}
	return failureAsError(f)
}

// errorFromExplanation returns the output of explain as an error.
func errorFromExplanation(explain func(w io.Writer) error) error {
	var b strings.Builder
	if err := explain(&b); err != nil {
		return err
	}
	return errors.New(strings.TrimSpace(b.String()))
}
