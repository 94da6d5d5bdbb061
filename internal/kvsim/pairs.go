package kvsim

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
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// This file measures pairwise coverage. Two features meet when both are active at the same time in a run. It is not
// enough that the scenario enables both.

// factor is a feature or a fault kind. One of the fields from operation on determines when it is active.
type factor struct {
	name     string
	modifier string // the modifier that enables it; "" if standard has it
	says     string

	operation     func(o *Operation, f *opState) bool // while a matching operation is in flight
	configuration func(c *view.Configuration) bool    // while the newest configuration matches
	moment        moment                              // in a step with this moment
	importing     func(s *server) bool                // in a matching step of a run with backups
	probes        []core.Probe                        // when a node reaches one of these probes
	fault         func(r *run, kind netsim.FaultKind) bool
}

var features = []factor{
	{name: "forwarding", says: "a node has forwarded a request to an owner", operation: func(_ *Operation, f *opState) bool { return f.forwarded }},
	{name: "waiting", says: "a request waits for a write that it depends on", operation: func(_ *Operation, f *opState) bool { return f.waited }},
	{name: "copy", says: "a node receives part of a state transfer", moment: atReceiveState},
	{name: "condition", modifier: "conditions", says: "a conditional write is in flight", operation: func(o *Operation, _ *opState) bool { return o.If != always && !o.isTxn() }},
	{name: "quorum", modifier: "quorums", says: "a write waits for replicas", operation: func(o *Operation, _ *opState) bool { return o.Copies != core.CopiesOne }},
	{name: "listing", modifier: "listings", says: "a listing or a multi-key read is in flight", operation: func(o *Operation, _ *opState) bool {
		return o.Op == wire.OpList && o.Kind != listChanges
	}},
	{name: "watch", modifier: "watches", says: "a watch request is in flight", operation: func(o *Operation, _ *opState) bool { return o.Kind == listChanges }},
	{name: "oddity", modifier: "variety", says: "a request with unusual tokens or tags, or a cluster query, is in flight", operation: func(o *Operation, _ *opState) bool {
		return o.Sends != 0 || o.Tags != tagList{} || !o.Op.Follows()
	}},
	{name: "change", modifier: "changes", says: "a transaction, an idempotent write, or a counter or set update is in flight", operation: func(o *Operation, _ *opState) bool {
		return o.Op == wire.OpChange
	}},
	{name: "expiry", modifier: "expiry", says: "a node removes expired values", probes: []core.Probe{core.ProbeExpired}},
	{name: "collection", modifier: "deletions", says: "a node drops tombstones", probes: []core.Probe{core.ProbeCollected}},
	{name: "limit", modifier: "limits", says: "a queue, a buffer, a deduplication window or a state transfer part is full", probes: []core.Probe{
		core.ProbeOverloaded, core.ProbeStreamOverflow, core.ProbeForwardTooOld, core.ProbeCopySplit,
	}},
	{name: "restore", modifier: "backups", says: "a member has keys of a backup left to import", importing: (*server).restores},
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
		return r.rolling.awaitsReady && (kind == netsim.Stop || kind == netsim.Replace)
	}},
}

// factors lists the features, then the fault kinds. A fault is active for its whole duration, provided that it has an
// effect.
var factors = func() []factor {
	all := slices.Clone(features)
	for _, group := range []struct {
		by string
		kinds
	}{
		{"", standardFaultKinds()},
		{"disk-faults", kinds{netsim.Tear, netsim.FailDisk, netsim.FillDisk}},
		{"lying-disk", kinds{netsim.FalseSync}},
		{"memory", kinds{netsim.ShortMemory, netsim.FillMemory}},
		{"stops", kinds{netsim.Stop, netsim.Replace}},
		{"losses", kinds{netsim.Wipe, netsim.Kill}},
		{"echoes", kinds{netsim.Echo}},
	} {
		for _, kind := range group.kinds {
			all = append(all, factor{name: kind.String(), modifier: group.by, fault: func(_ *run, k netsim.FaultKind) bool { return k == kind }})
		}
	}
	return all
}()

// impossiblePairs gives the reason why a pair cannot meet. All other pairs are required.
var impossiblePairs = map[string]string{
	"collection × restore": "because no tombstone is collected during an import, except after a false sync, and late nodes get no backup if tombstones are collected",
}

// pair is a feature combined with another feature or with a fault kind.
type pair struct {
	one, other    *factor
	first, second int // indexes into factors
	name, row     string
}

// The tally columns of a pair. The operations counted are those that ended while both factors were active.
const (
	inRuns = iota
	inFailedRuns
	ofSucceeded
	ofRefused
	ofDoubtful // unknown outcome or timeout
)

var pairs = func() (all []*pair) {
	for i := range features {
		for j := i + 1; j < len(factors); j++ {
			name := factors[i].name + " × " + factors[j].name
			all = append(all, &pair{&factors[i], &factors[j], i, j, name, "pair " + name})
		}
	}
	return all
}()

// windows is the number of time windows in a run. Each is about a tenth of a second.
const windows = 1024

// presence is the bit set of windows in which a factor is active.
type presence [windows / 64]uint64

// activity records when each factor was active in a run.
type activity struct {
	at    []presence  // by factor
	since netsim.Time // when the newest configuration was adopted
}

func (r *run) window(t netsim.Time) int { return int(min(t*windows/max(1, r.scenario.End), windows-1)) }

func (r *run) markActive(party int, from, to netsim.Time) {
	at := &r.activity.at[party]
	for w, last := r.window(from), r.window(to); w <= last; w++ {
		at[w/64] |= 1 << (w % 64)
	}
}

// stepFactors and probeFactors index the features that are detected in steps, so that a step need not test all
// features.
var stepFactors, probeFactors = func() (steps []int, probes map[core.Probe]int) {
	probes = make(map[core.Probe]int)
	for i := range features {
		if features[i].moment != 0 || features[i].importing != nil {
			steps = append(steps, i)
		}
		for _, probe := range features[i].probes {
			probes[probe] = i
		}
	}
	return steps, probes
}()

// markStep marks the features that are active in a server's latest step.
func (r *run) markStep(s *server, when moment) {
	now := r.world.Now()
	for _, i := range stepFactors {
		if f := &features[i]; when&f.moment != 0 || len(r.backups.of) > 0 && f.importing != nil && f.importing(s) {
			r.markActive(i, now, now)
		}
	}
	for _, probe := range r.output.Probes {
		if i, ok := probeFactors[probe]; ok {
			r.markActive(i, now, now)
		}
	}
}

// markConfiguration marks the features of c, which was the newest configuration until now.
func (r *run) markConfiguration(c *view.Configuration) {
	for i := range features {
		if is := features[i].configuration; is != nil && c != nil && is(c) {
			r.markActive(i, r.activity.since, r.world.Now())
		}
	}
	r.activity.since = r.world.Now()
}

// tallyPairs counts the pairs that met in a finished run.
func (r *run) tallyPairs(result *lab.Result) {
	r.markConfiguration(r.oracle.newest)
	for f := range each(result.Faults) {
		for i := range factors {
			if factors[i].fault != nil && f.Touched > 0 && factors[i].fault(r, f.Effect.Kind) {
				r.markActive(i, f.Began, max(f.Began, r.endOf(f)))
			}
		}
	}
	var ended [windows][ofDoubtful + 1]uint16
	var endings presence
	for number := range r.opStates[:r.repairs] {
		f := &r.opStates[number]
		if !f.delivered || f.outcome == pending || r.plan[number].Op.Administers() {
			continue
		}
		w := r.window(f.returned)
		endings[w/64] |= 1 << (w % 64)
		ended[w][[...]int{succeeded: ofSucceeded, refused: ofRefused, unknown: ofDoubtful, timedOut: ofDoubtful}[f.outcome]]++
		for i := range features {
			if is := features[i].operation; is != nil && is(&r.plan[number], f) {
				r.markActive(i, f.invoked, f.returned)
			}
		}
	}
	for _, p := range pairs {
		var row [ofDoubtful + 1]uint64
		for word, one := range &r.activity.at[p.first] {
			both := one & r.activity.at[p.second][word]
			if both != 0 {
				row[inRuns] = 1
			}
			for both &= endings[word]; both != 0; both &= both - 1 {
				in := &ended[word*64+bits.TrailingZeros64(both)]
				for column := ofSucceeded; column <= ofDoubtful; column++ {
					row[column] += uint64(in[column])
				}
			}
		}
		if row[inRuns] > 0 {
			if result.Verdict == lab.Violated {
				row[inFailedRuns] = 1
			}
			result.Tally.Count(p.row, row[:]...)
		}
	}
}

// endOf returns when a fault ended. For a fault that did not end, it returns the end of the chaos phase or of the
// run.
func (r *run) endOf(f *netsim.FaultReport) netsim.Time {
	if f.Ended == 0 {
		return min(r.world.Now(), r.scenario.ChaosEnd)
	}
	return f.Ended
}

// A sweep of at least this many seeds is undecided if a required pair never met.
const (
	scenarioPairSeeds = 500
	swarmPairSeeds    = 10_000
)

// promised returns the required pairs of a scenario: those between the features of its modifiers.
func (s *Scenario) promised() []*pair {
	return slices.DeleteFunc(slices.Clone(pairs), func(p *pair) bool {
		return impossiblePairs[p.name] != "" || p.second >= len(features) || p.one.modifier == p.other.modifier ||
			!slices.Contains(s.Has, p.one.modifier) || !slices.Contains(s.Has, p.other.modifier)
	})
}

// promised returns all pairs that can meet.
func (swarm) promised() []*pair {
	return slices.DeleteFunc(slices.Clone(pairs), func(p *pair) bool { return impossiblePairs[p.name] != "" })
}

// reviewPairs reports which pairs met. due is true if the sweep was long enough to demand the promised pairs.
func reviewPairs(t lab.Tally, promised []*pair, due bool) lab.ReviewSection {
	chapter, met := lab.ReviewSection{Name: "pairs"}, 0
	var table strings.Builder
	w := tabwriter.NewWriter(&table, 0, 0, 2, ' ', tabwriter.AlignRight)
	fmt.Fprintln(w, "runs\tfailed runs\toperations: succeeded\trejected\tunknown\t  pair")
	for _, p := range pairs {
		remark := ""
		switch {
		case t.At(p.row, inRuns) > 0:
			met++
		case impossiblePairs[p.name] != "":
			remark = ": cannot overlap, " + impossiblePairs[p.name]
		case slices.Contains(promised, p):
			if remark = ": required, but never overlapped"; due {
				chapter.Missed = append(chapter.Missed, p.name+" never overlapped")
			}
		default:
			remark = ": never overlapped"
		}
		for column := range ofDoubtful + 1 {
			fmt.Fprintf(w, "%s\t", words.Grouped(t.At(p.row, column)))
		}
		fmt.Fprintf(w, "  %s%s\n", p.name, remark)
	}
	_ = w.Flush()
	chapter.Table = table.String()
	chapter.Summary = fmt.Sprintf("%d of %d combinations of a feature with another feature or a fault kind were tested", met, len(pairs))
	if kept := slices.DeleteFunc(slices.Clone(promised), func(p *pair) bool { return t.At(p.row, inRuns) == 0 }); len(kept) > 0 {
		rarest := slices.MinFunc(kept, func(a, b *pair) int { return int(t.At(a.row, inRuns)) - int(t.At(b.row, inRuns)) })
		chapter.Summary = fmt.Sprintf("%d of %d required feature combinations were tested; rarest: %s (%s)", len(kept), len(promised), rarest.name,
			words.Counted(t.At(rarest.row, inRuns), "seed"))
	}
	return chapter
}

// Feature describes a feature, for display.
type Feature struct {
	Name     string `json:"name"`
	Addition string `json:"addition"` // the modifier that enables it; "" if every scenario has it
	Says     string `json:"says"`     // when it is active
}

// Features returns the features for which pairwise coverage is measured.
func Features() (all []Feature) {
	for i := range features {
		all = append(all, Feature{features[i].name, features[i].modifier, features[i].says})
	}
	return all
}
