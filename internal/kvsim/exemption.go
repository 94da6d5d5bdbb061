package kvsim

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/sequitur-kv/sequitur/internal/base/words"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// excuse is something that rules let pass. It rests on a fault of the run, or on another ground
// that the run shows: a run that has neither has no excuse. exemption_table.go has the table.
type excuse struct {
	name    string
	says    string      // what passes
	faults  kinds       // one of these has touched something
	grounds []ground    // or one of these holds
	slight  bool        // any slowness counts; else only from a fifteenth of SuspectAfter on
	forGood bool        // the fault counts however long ago it was; else only until the store should have got over it
	fades   netsim.Time // how long that is; zero: see aftermath
}

// ground is a property of a run that is no fault: the doing of an operator, or a setting.
type ground struct {
	says  string
	holds func(r *run, since netsim.Time) bool
}

// allExcuses are in the order of their definitions. Nothing changes them after the start.
var allExcuses []*excuse

func excuses(e excuse) *excuse {
	allExcuses = append(allExcuses, &e)
	return &e
}

// grant is the first time that a run has used an excuse on one kind of cause.
type grant struct {
	excuse *excuse
	kind   string // of the fault, or the ground
	fault  *netsim.Fault
	at     netsim.Time
	rule   *rule // that was judged; nil: none
}

// anywhere stands for all nodes, in a question for an excuse.
const anywhere = ^netsim.NodeSet(0)

// excused tells whether the run has a cause for an excuse, at some moment since a time.
func (r *run) excused(e *excuse, since netsim.Time) bool { return r.excusedAt(e, since, anywhere) }

// excusedAt is excused by a fault that has hit one of some nodes. The run names the nearest such fault.
func (r *run) excusedAt(e *excuse, since netsim.Time, nodes netsim.NodeSet) bool {
	since -= cmp.Or(e.fades, r.aftermath())
	var nearest *netsim.FaultReport
	for f := range pointersTo(r.faults()) {
		switch {
		case !slices.Contains(e.faults, f.Effect.Kind), !r.counted(e, f), !hits(&f.Effect, nodes):
		case !e.forGood && f.Ended != 0 && f.Ended+lingers(&f.Effect) < since:
		case nearest == nil || r.faultEndTime(f) > r.faultEndTime(nearest):
			nearest = f
		}
	}
	if nearest != nil {
		r.grant(grant{excuse: e, kind: nearest.Effect.Kind.String(), fault: &nearest.Effect})
		return true
	}
	for _, g := range e.grounds {
		if g.holds(r, since) {
			r.grant(grant{excuse: e, kind: g.says})
			return true
		}
	}
	return r.impact.explored
}

// faults are those of the world, as they were when this event first asked for them.
func (r *run) faults() []netsim.FaultReport {
	if h := &r.impact; h.reports == nil || h.reported != r.world.Events() {
		h.reports, h.reported = r.world.UpdateFaults(h.reports), r.world.Events()
	}
	return r.impact.reports
}

// slightSkew is an error of a clock that excuses nothing.
const slightSkew = 20 * milli

// counted tells whether a fault can excuse anything: it has touched something, and is more than slight slowness.
func (r *run) counted(e *excuse, f *netsim.FaultReport) bool {
	switch kind := f.Effect.Kind; {
	case slices.Contains(ofProcesses, kind):
		return true // it keeps a process down that another fault has ended
	case slices.Contains(slowing, kind) && !e.slight:
		return f.Touched > 0 && f.Effect.Amount > r.scenario.slowdownFaults().Strongest
	case kind == netsim.Skew || kind == netsim.Jump:
		return f.Touched > 0 && max(f.Effect.Amount, -f.Effect.Amount) > slightSkew
	default:
		return f.Touched > 0
	}
}

// hits tells whether a fault is of one of some nodes, or of a link between two of them.
func hits(f *netsim.Fault, nodes netsim.NodeSet) bool {
	switch {
	case !slices.Contains(ofLinks, f.Kind):
		return f.Nodes&nodes != 0
	case len(f.Groups) > 0:
		return len(slices.DeleteFunc(slices.Clone(f.Groups), func(g netsim.NodeSet) bool { return g&nodes == 0 })) > 1
	default:
		return (f.Nodes == 0 || f.Nodes&nodes != 0) && (f.Peers == 0 || f.Peers&nodes != 0)
	}
}

// lingers is for how long messages of a fault are under way after its end.
func lingers(f *netsim.Fault) netsim.Time {
	if f.Kind == netsim.Delay || f.Kind == netsim.Reorder || f.Kind == netsim.Echo {
		return f.Amount
	}
	return 0
}

// aftermath is how long the store may need to get over a cause: nodes notice each other again, and try once more.
func (r *run) aftermath() netsim.Time {
	c := &r.scenario.Core
	return max(3*second, netsim.Time(c.SuspectAfter+2*c.RetryInterval))
}

func (r *run) grant(g grant) {
	if !slices.ContainsFunc(r.impact.grants, func(had grant) bool { return had.excuse == g.excuse && had.kind == g.kind }) {
		g.at, g.rule = r.world.Now(), r.ruleSet.rules[r.ruleSet.running]
		r.impact.grants = append(r.impact.grants, g)
	}
}

const excusePrefix = "excuse " // of the rows of a tally: the runs with an excuse, and with that excuse on one kind of cause

// tallyExcuses counts the excuses of a run that is over, and puts the first use of each into words.
func (r *run) tallyExcuses(result *lab.Result) {
	for i, g := range r.impact.grants {
		result.Tally.Count(excusePrefix+g.excuse.name+": "+g.kind, 1)
		if slices.ContainsFunc(r.impact.grants[:i], func(before grant) bool { return before.excuse == g.excuse }) {
			continue
		}
		result.Tally.Count(excusePrefix+g.excuse.name, 1)
		cause, where := g.kind, ""
		if g.fault != nil {
			cause = `"` + strings.TrimSpace(netsim.Schedule{*g.fault}.Format(r.names)) + `"`
		}
		if g.rule != nil {
			where = " in " + g.rule.name
		}
		result.Excused = append(result.Excused, fmt.Sprintf("%s, first at %s%s: justified by %s", g.excuse.name, formatSeconds(g.at), where, cause))
	}
	if len(r.impact.grants) > 0 {
		result.Tally.Count(excusePrefix, 1)
	}
}

// reviewExcuses says how often each excuse was used, and on which causes.
func reviewExcuses(seeds uint64, t lab.Tally) lab.ReviewSection {
	var table strings.Builder
	w := tabwriter.NewWriter(&table, 0, 0, 2, ' ', tabwriter.AlignRight)
	fmt.Fprintln(w, "runs\t  exemption: runs by cause")
	rows, used := slices.Sorted(maps.Keys(t)), 0
	for _, e := range allExcuses {
		var causes []string
		for _, row := range rows {
			if cause, ok := strings.CutPrefix(row, excusePrefix+e.name+": "); ok {
				causes = append(causes, cause+" "+words.Grouped(t.At(row, 0)))
			}
		}
		line := e.name
		if len(causes) > 0 {
			used, line = used+1, line+": "+strings.Join(causes, ", ")
		}
		fmt.Fprintf(w, "%s\t  %s\n", words.Grouped(t.At(excusePrefix+e.name, 0)), line)
	}
	_ = w.Flush()
	return lab.ReviewSection{Name: "exemptions", Table: table.String(), Summary: fmt.Sprintf("%d of %d were used, each justified by a cause in its run; %s needed none",
		used, len(allExcuses), words.Counted(seeds-min(seeds, t.At(excusePrefix, 0)), "run"))}
}

// Excuse describes an excuse for people.
type Excuse struct {
	Name    string   `json:"name"`
	Says    string   `json:"says"`
	Faults  []string `json:"faults"`   // kinds, one of which it needs
	Grounds []string `json:"grounds"`  // or one of these
	ForGood bool     `json:"for_good"` // else it ends a few seconds after its cause
}

// Accidents names the kinds of faults that lose or hold back messages, or keep a node from its work. Many excuses take any of them.
func Accidents() (names []string) {
	for _, kind := range accidents {
		names = append(names, kind.String())
	}
	return names
}

// Excuses describes all excuses.
func Excuses() (all []Excuse) {
	for _, e := range allExcuses {
		described := Excuse{Name: e.name, Says: e.says, Faults: []string{}, Grounds: []string{}, ForGood: e.forGood}
		for _, kind := range e.faults {
			described.Faults = append(described.Faults, kind.String())
		}
		for _, g := range e.grounds {
			described.Grounds = append(described.Grounds, g.says)
		}
		all = append(all, described)
	}
	return append(all, oracleExemptions()...)
}
