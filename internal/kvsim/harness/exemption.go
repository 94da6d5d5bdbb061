package harness

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/sequitur-kv/sequitur/internal/base/words"
	"github.com/sequitur-kv/sequitur/internal/impact"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// Exemption is an exception to a rule. The rule decides to which write or response it applies. In addition, the run
// must have one of the faults, or meet the condition.
type Exemption struct {
	Name        string
	description string

	faults    kinds
	permanent bool        // the fault counts however long ago it ended
	grace     netsim.Time // otherwise, for how long it counts after its end; if zero, see RecoveryPeriod

	condition string            // describes holds
	holds     func(r *Run) bool // may be nil
}

// exemptionUse is the first use of an exemption with one kind of cause in a run.
type exemptionUse struct {
	exemption *Exemption
	cause     string        // the kind of the fault, or the condition
	fault     *netsim.Fault // nil for the condition
	at        netsim.Time
	rule      *Rule // nil if no rule was running
}

// Exempt reports whether the run has had a cause for an exemption since the given time, and records the use.
func (r *Run) Exempt(e *Exemption, since netsim.Time) bool {
	return r.ExemptAt(e, since, ^netsim.NodeSet(0))
}

// ExemptAt is like exempt, but counts only the faults that hit one of the nodes.
func (r *Run) ExemptAt(e *Exemption, since netsim.Time, nodes netsim.NodeSet) bool {
	if e.grace == 0 {
		since -= r.RecoveryPeriod()
	}
	var latest *netsim.FaultReport
	for f := range PointersTo(r.faults()) {
		switch {
		case !slices.Contains(e.faults, f.Effect.Kind), !r.isSignificant(f), f.Effect.Nodes != 0 && f.Effect.Nodes&nodes == 0:
		case !e.permanent && f.Ended != 0 && f.Ended+impact.MessageDelay(&f.Effect) < since-e.grace:
		case latest == nil || r.FaultEndTime(f) > r.FaultEndTime(latest):
			latest = f
		}
	}
	switch {
	case latest != nil:
		r.recordExemption(exemptionUse{exemption: e, cause: latest.Effect.Kind.String(), fault: &latest.Effect})
	case e.holds != nil && e.holds(r):
		r.recordExemption(exemptionUse{exemption: e, cause: e.condition})
	default:
		return r.Explored // the faults of an exploration are in no schedule
	}
	return true
}

// faults returns the reports of the run's faults, as of the first call in the current event.
func (r *Run) faults() []netsim.FaultReport {
	if h := &r.Impact; h.Reports == nil || h.Reported != r.World.Events() {
		h.Reports, h.Reported = r.World.UpdateFaults(h.Reports), r.World.Events()
	}
	return r.Impact.Reports
}

// slightSkew is the largest clock error that justifies no exemption.
const slightSkew = 20 * milli

// isSignificant reports whether a fault had an effect, and is more than a slight slowdown or clock error.
func (r *Run) isSignificant(f *netsim.FaultReport) bool {
	switch kind := f.Effect.Kind; {
	case slices.Contains(processFaults, kind):
		return true // even if the process was already down, the fault keeps it down
	case slices.Contains(slowdowns, kind):
		return f.Touched > 0 && f.Effect.Amount > r.Cluster.SlowdownFaults().Strongest
	case kind == netsim.Skew || kind == netsim.Jump:
		return f.Touched > 0 && max(f.Effect.Amount, -f.Effect.Amount) > slightSkew
	default:
		return f.Touched > 0
	}
}

// RecoveryPeriod returns how long the cluster may need after a fault, to detect the returned nodes and to retry.
func (r *Run) RecoveryPeriod() netsim.Time {
	c := &r.Cluster.Core
	return max(3*second, netsim.Time(c.SuspectAfter+2*c.RetryInterval))
}

func (r *Run) recordExemption(use exemptionUse) {
	if !slices.ContainsFunc(r.Impact.exemptions, func(u exemptionUse) bool { return u.exemption == use.exemption && u.cause == use.cause }) {
		use.at, use.rule = r.World.Now(), r.ruleSet.rules[r.ruleSet.running]
		r.Impact.exemptions = append(r.Impact.exemptions, use)
	}
}

// exemptionPrefix is the prefix of the tally rows that count runs: with any exemption, with one exemption, and with
// one cause of it.
const exemptionPrefix = "excuse "

// TallyExemptions counts the exemptions of a finished run, and describes the first use of each.
func (r *Run) TallyExemptions(result *lab.Result) {
	uses := r.Impact.exemptions
	for i, use := range uses {
		result.Tally.Count(exemptionPrefix+use.exemption.Name+": "+use.cause, 1)
		if slices.ContainsFunc(uses[:i], func(earlier exemptionUse) bool { return earlier.exemption == use.exemption }) {
			continue
		}
		result.Tally.Count(exemptionPrefix+use.exemption.Name, 1)
		cause, where := use.cause, ""
		if use.fault != nil {
			cause = `"` + strings.TrimSpace(netsim.Schedule{*use.fault}.Format(r.Names)) + `"`
		}
		if use.rule != nil {
			where = " in " + use.rule.Name
		}
		result.Excused = append(result.Excused, fmt.Sprintf("%s, first at %s%s: justified by %s", use.exemption.Name, FormatSeconds(use.at), where, cause))
	}
	if len(uses) > 0 {
		result.Tally.Count(exemptionPrefix, 1)
	}
}

// ReviewExemptions reports how many runs of a sweep used each exemption, by cause.
func ReviewExemptions(seeds uint64, t lab.Tally) lab.ReviewSection {
	var table strings.Builder
	w := tabwriter.NewWriter(&table, 0, 0, 2, ' ', tabwriter.AlignRight)
	fmt.Fprintln(w, "runs\t  exemption: runs by cause")
	rows, used := slices.Sorted(maps.Keys(t)), 0
	for _, e := range exemptions {
		var causes []string
		for _, row := range rows {
			if cause, ok := strings.CutPrefix(row, exemptionPrefix+e.Name+": "); ok {
				causes = append(causes, cause+" "+words.Grouped(t.At(row, 0)))
			}
		}
		line := e.Name
		if len(causes) > 0 {
			used, line = used+1, line+": "+strings.Join(causes, ", ")
		}
		fmt.Fprintf(w, "%s\t  %s\n", words.Grouped(t.At(exemptionPrefix+e.Name, 0)), line)
	}
	_ = w.Flush()
	return lab.ReviewSection{Name: "exemptions", Table: table.String(), Summary: fmt.Sprintf("%d of %d were used, each justified by a cause in its run; %s needed none",
		used, len(exemptions), words.Counted(seeds-min(seeds, t.At(exemptionPrefix, 0)), "run"))}
}

// ExemptionInfo describes an exemption, for display.
type ExemptionInfo struct {
	Name        string   `json:"name"`
	Description string   `json:"says"`
	Faults      []string `json:"faults"`   // it requires a fault of one of these kinds,
	Conditions  []string `json:"grounds"`  // or one of these conditions
	Permanent   bool     `json:"for_good"` // if false, it ends a few seconds after the fault
}

// Disruptions returns the kinds of faults that drop or delay messages, or keep a node from working.
func Disruptions() []string { return faultNames(disruptions) }

func faultNames(of kinds) []string {
	names := []string{}
	for _, kind := range of {
		names = append(names, kind.String())
	}
	return names
}

// Exemptions describes the exemptions from the invariants.
func Exemptions() (all []ExemptionInfo) {
	for _, e := range exemptions {
		described := ExemptionInfo{e.Name, e.description, faultNames(e.faults), []string{}, e.permanent}
		if e.holds != nil {
			described.Conditions = []string{e.condition}
		}
		all = append(all, described)
	}
	return all
}
