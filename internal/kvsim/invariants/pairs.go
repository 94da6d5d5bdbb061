package invariants

import (
	"fmt"
	"math/bits"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/base/words"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// This file measures pairwise coverage. A pair of features is covered when both are active at the same time in a run.
// It is not enough that the scenario enables both.

// coverageFactor is a feature or a fault kind whose overlap with others is measured. Exactly one of the fields
// operation, configuration, hook, probes and fault is set, and determines when the factor is active.
type coverageFactor struct {
	name     string
	modifier string // the modifier that enables it; "" if standard has it
	says     string

	operation     func(o *Operation, f *opState) bool // active while a matching operation is in flight
	configuration func(c *view.Configuration) bool    // active while the newest configuration matches
	hook          harness.Hook                        // active in a step that fires this hook
	matches       func(s *harness.Server) bool        // if not nil, restricts hook to matching steps
	probes        []core.Probe                        // active when a node reaches one of these probes
	fault         func(r *run, kind netsim.FaultKind) bool
}

var features = []coverageFactor{
	{name: "forwarding", says: "a node has forwarded a request to an owner", operation: func(_ *Operation, f *opState) bool { return f.Forwarded }},
	{name: "waiting", says: "a request waits for a write that it depends on", operation: func(_ *Operation, f *opState) bool { return f.Waited }},
	{name: "copy", says: "a node receives part of a state transfer", hook: harness.AtReceiveState},
	{name: "condition", modifier: "conditions", says: "a conditional write is in flight", operation: func(o *Operation, _ *opState) bool { return o.If != unconditional }},
	{name: "quorum", modifier: "quorums", says: "a write waits for replicas", operation: func(o *Operation, _ *opState) bool { return o.Copies != core.CopiesOne }},
	{name: "listing", modifier: "listings", says: "a listing or a multi-key read is in flight", operation: func(o *Operation, _ *opState) bool {
		return o.Op == wire.OpList && o.Kind != listChanges
	}},
	{name: "watch", modifier: "watches", says: "a watch request is in flight", operation: func(o *Operation, _ *opState) bool { return o.Kind == listChanges }},
	{name: "oddity", modifier: "variety", says: "a request with unusual tokens or tags, or a cluster query, is in flight", operation: func(o *Operation, _ *opState) bool {
		return o.Sends != 0 || o.Tags != tagList{} || !o.Op.IsCausallyConsistent()
	}},
	{name: "expiry", modifier: "expiry", says: "a node removes expired values", probes: []core.Probe{core.ProbeExpired}},
	{name: "collection", modifier: "deletions", says: "a node drops tombstones", probes: []core.Probe{core.ProbeCollected}},
	{name: "limit", modifier: "limits", says: "a queue, a buffer, a deduplication window or a state transfer part is full", probes: []core.Probe{
		core.ProbeOverloaded, core.ProbeStreamOverflow, core.ProbeForwardTooOld, core.ProbeCopySplit,
	}},
	{name: "restore", modifier: "backups", says: "a member has keys of a backup left to import", hook: harness.AtStep, matches: (*harness.Server).IsRestoring},
	{name: "reshard", modifier: "administration", says: "the new owners receive their state transfers", configuration: func(c *view.Configuration) bool { return c.Reshard.Phase == view.Copying }},
	{name: "joining", modifier: "administration", says: "an added member or a new incarnation receives the state of its shard", configuration: func(c *view.Configuration) bool {
		return slices.ContainsFunc(c.Assignments, func(a view.Assignment) bool { return a.Stage == view.Learning && !a.Target })
	}},
	{name: "leaving", modifier: "administration", says: "a removed member hands over its writes", configuration: func(c *view.Configuration) bool {
		return slices.ContainsFunc(c.Members, func(m view.Member) bool { return m.Leaving })
	}},
	{name: "death", modifier: "losses", says: "the cluster determines which writes of a dead incarnation survive", configuration: func(c *view.Configuration) bool {
		return slices.ContainsFunc(c.Assignments, func(a view.Assignment) bool { return a.Dead })
	}},
	{name: "turn", modifier: "turns", says: "a node is restarted in a rolling restart", fault: func(r *run, kind netsim.FaultKind) bool {
		return r.Rolling.AwaitsReady && (kind == netsim.Stop || kind == netsim.Replace)
	}},
}

// factors lists the features, then the fault kinds. A fault is active for its whole duration, provided that it has an
// effect.
var factors = func() []coverageFactor {
	all := slices.Clone(features)
	for _, group := range []struct {
		by string
		kinds
	}{
		{"", harness.StandardFaultKinds()},
		{"disk-faults", kinds{netsim.Tear, netsim.FailDisk, netsim.FillDisk}},
		{"lying-disk", kinds{netsim.FalseSync}},
		{"memory", kinds{netsim.ShortMemory, netsim.FillMemory}},
		{"stops", kinds{netsim.Stop, netsim.Replace}},
		{"losses", kinds{netsim.Wipe, netsim.Kill}},
		{"echoes", kinds{netsim.Echo}},
		{harness.Storm, kinds{netsim.Lag}},
		{harness.ReadFaults, kinds{netsim.FailFiles, netsim.FlipBit, netsim.LoseWrite}},
	} {
		for _, kind := range group.kinds {
			all = append(all, coverageFactor{name: kind.String(), modifier: group.by, fault: func(r *run, k netsim.FaultKind) bool {
				return k == kind && (group.by != "memory" || !r.Cluster.LowDisks)
			}})
		}
	}
	return all
}()

// impossiblePairs gives the reason why two factors cannot be active at the same time. All other pairs are required.
var impossiblePairs = map[string]string{
	"collection × restore": "because no tombstone is collected during an import, except after a false sync, and late nodes get no backup if tombstones are collected",
}

// factorPair is a feature combined with another feature or with a fault kind.
type factorPair struct {
	one, other    *coverageFactor
	first, second int // indexes into factors
	name, row     string
}

// The tally columns of a pair. The operations counted are those that ended while both factors were active.
const (
	columnRuns = iota
	columnFailedRuns
	columnSucceeded
	columnRejected
	columnUnknown // unknown outcome or timeout
)

var pairs = func() (all []*factorPair) {
	for i := range features {
		for j := i + 1; j < len(factors); j++ {
			name := factors[i].name + " × " + factors[j].name
			all = append(all, &factorPair{&factors[i], &factors[j], i, j, name, "pair " + name})
		}
	}
	return all
}()

// numTimeWindows is the number of time windows in a run. Each is about a tenth of a second.
const numTimeWindows = 1024

// windowSet is the bit set of windows in which a factor is active.
type windowSet [numTimeWindows / 64]uint64

// factorActivity records when each factor was active in a run.
type factorActivity struct {
	at    []windowSet // by factor
	since netsim.Time // when the newest configuration was adopted
}

func (r *run) timeWindowOf(t netsim.Time) int {
	return int(min(t*numTimeWindows/max(1, r.scenario.End), numTimeWindows-1))
}

func (r *run) markActive(factorIndex int, from, to netsim.Time) {
	at := &r.activity.at[factorIndex]
	for w, last := r.timeWindowOf(from), r.timeWindowOf(to); w <= last; w++ {
		at[w/64] |= 1 << (w % 64)
	}
}

// featureUpdates mark the features that steps and configurations show. They are indexed by hook, so that a step need
// not test all features.
var featureUpdates = func() stateUpdatesOf {
	updates := stateUpdatesOf{harness.AtNewestConfig: func(r *run, o *harness.Observation) { r.markFeaturesOfConfig(o.Before) }}
	probes := make(map[core.Probe]int)
	for i := range features {
		if f := &features[i]; f.hook != 0 {
			updates[f.hook] = func(r *run, o *harness.Observation) {
				if f.matches == nil || f.matches(o.Server) {
					r.markActive(i, r.World.Now(), r.World.Now())
				}
			}
		}
		for _, probe := range features[i].probes {
			probes[probe] = i
		}
	}
	updates[harness.AtProbe] = func(r *run, _ *harness.Observation) {
		for _, probe := range r.Output.Probes {
			if i, ok := probes[probe]; ok {
				r.markActive(i, r.World.Now(), r.World.Now())
			}
		}
	}
	return updates
}()

// markFeaturesOfConfig marks the features of c, which was the newest configuration until now.
func (r *run) markFeaturesOfConfig(c *view.Configuration) {
	for i := range features {
		if is := features[i].configuration; is != nil && c != nil && is(c) {
			r.markActive(i, r.activity.since, r.World.Now())
		}
	}
	r.activity.since = r.World.Now()
}

// tallyPairs counts the pairs of factors that were active at the same time in a finished run.
func (r *run) tallyPairs(result *lab.Result) {
	r.markFeaturesOfConfig(r.Known.Newest)
	for f := range harness.PointersTo(result.Faults) {
		for i := range factors {
			if factors[i].fault != nil && f.Touched > 0 && factors[i].fault(r, f.Effect.Kind) {
				r.markActive(i, f.Began, max(f.Began, r.FaultEndTime(f)))
			}
		}
	}
	var ended [numTimeWindows][columnUnknown + 1]uint16
	var endings windowSet
	for number := range r.opStates[:r.repairs] {
		f := &r.opStates[number]
		if !f.Delivered || f.Outcome == harness.Pending || r.plan[number].Op.IsAdministrative() {
			continue
		}
		w := r.timeWindowOf(f.Returned)
		endings[w/64] |= 1 << (w % 64)
		ended[w][[...]int{harness.Succeeded: columnSucceeded, harness.Refused: columnRejected, harness.Unknown: columnUnknown, harness.TimedOut: columnUnknown}[f.Outcome]]++
		for i := range features {
			if is := features[i].operation; is != nil && is(&r.plan[number], f) {
				r.markActive(i, f.Invoked, f.Returned)
			}
		}
	}
	for _, p := range pairs {
		var row [columnUnknown + 1]uint64
		for word, one := range &r.activity.at[p.first] {
			both := one & r.activity.at[p.second][word]
			if both != 0 {
				row[columnRuns] = 1
			}
			for both &= endings[word]; both != 0; both &= both - 1 {
				in := &ended[word*64+bits.TrailingZeros64(both)]
				for column := columnSucceeded; column <= columnUnknown; column++ {
					row[column] += uint64(in[column])
				}
			}
		}
		if row[columnRuns] > 0 {
			if result.Verdict == lab.Violated {
				row[columnFailedRuns] = 1
			}
			result.Tally.Count(p.row, row[:]...)
		}
	}
}

// A sweep of at least this many seeds is undecided if the factors of a required pair were never active together.
const (
	scenarioPairSeeds = 500
	swarmPairSeeds    = 10_000
)

// requiredPairs returns the required pairs of a scenario: those between the features of its modifiers.
func (s *Scenario) requiredPairs() []*factorPair {
	return slices.DeleteFunc(slices.Clone(pairs), func(p *factorPair) bool {
		return impossiblePairs[p.name] != "" || p.second >= len(features) || p.one.modifier == p.other.modifier ||
			!slices.Contains(s.Modifiers, p.one.modifier) || !slices.Contains(s.Modifiers, p.other.modifier)
	})
}

// requiredPairs returns all pairs that can be active at the same time.
func (swarmSystem) requiredPairs() []*factorPair {
	return slices.DeleteFunc(slices.Clone(pairs), func(p *factorPair) bool { return impossiblePairs[p.name] != "" })
}

// reviewPairs reports which pairs were active at the same time. enforce is true if the sweep was long enough to demand
// all required pairs.
func reviewPairs(t lab.Tally, required []*factorPair, enforce bool) lab.ReviewSection {
	section, met := lab.ReviewSection{Name: "pairs"}, 0
	var table strings.Builder
	w := tabwriter.NewWriter(&table, 0, 0, 2, ' ', tabwriter.AlignRight)
	fmt.Fprintln(w, "runs\tfailed runs\toperations: succeeded\trejected\tunknown\t  pair")
	for _, p := range pairs {
		remark := ""
		switch {
		case t.At(p.row, columnRuns) > 0:
			met++
		case impossiblePairs[p.name] != "":
			remark = ": cannot overlap, " + impossiblePairs[p.name]
		case slices.Contains(required, p):
			if remark = ": required, but never overlapped"; enforce {
				section.Missed = append(section.Missed, p.name+" never overlapped")
			}
		default:
			remark = ": never overlapped"
		}
		for column := range columnUnknown + 1 {
			fmt.Fprintf(w, "%s\t", words.Grouped(t.At(p.row, column)))
		}
		fmt.Fprintf(w, "  %s%s\n", p.name, remark)
	}
	_ = w.Flush()
	section.Table = table.String()
	section.Summary = fmt.Sprintf("%d of %d combinations of a feature with another feature or a fault kind were tested", met, len(pairs))
	if kept := slices.DeleteFunc(slices.Clone(required), func(p *factorPair) bool { return t.At(p.row, columnRuns) == 0 }); len(kept) > 0 {
		rarest := slices.MinFunc(kept, func(a, b *factorPair) int { return int(t.At(a.row, columnRuns)) - int(t.At(b.row, columnRuns)) })
		section.Summary = fmt.Sprintf("%d of %d required feature combinations were tested; rarest: %s (%s)", len(kept), len(required), rarest.name,
			words.Counted(t.At(rarest.row, columnRuns), "seed"))
		if !enforce && len(kept) < len(required) {
			section.Summary += "; only a longer sweep must test all"
		}
	}
	return section
}

// Feature describes a feature, for display.
type Feature struct {
	Name     string `json:"name"`
	Modifier string `json:"addition"` // the modifier that enables it; "" if every scenario has it
	Says     string `json:"says"`     // when it is active
}

// Features returns the features for which pairwise coverage is measured.
func Features() (all []Feature) {
	for i := range features {
		all = append(all, Feature{features[i].name, features[i].modifier, features[i].says})
	}
	return all
}
