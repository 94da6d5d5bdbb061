package invariants

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
	"github.com/sequitur-kv/sequitur/internal/kvsim/shell"
	"github.com/sequitur-kv/sequitur/netsim"
)

// Modifier is a scenario modifier: a feature or a class of faults that can be added to any scenario.
type Modifier struct {
	Name      string `json:"name"`
	Says      string `json:"says"`
	faultFree bool   // adds no faults, so rules that depend on the base scenario's faults still apply
	frequency uint32 // the swarm picks it in this many of 12 seeds, unless it has a harness.SwarmShare
	apply     func(s *Scenario)
}

// modifiers are applied in this order, regardless of the order in which they are named.
var modifiers = []Modifier{
	clusterModifier("administration", 3),
	clusterModifier("disk-faults", 2),
	{"deletions", "clients delete more keys, and nodes collect tombstones, which they otherwise keep forever", true, 4, func(s *Scenario) {
		s.Core.KeepTombstones = false
		s.Core.ChunkBytes, s.Core.CopyBytes = 100, 500 // forces state transfers to be split
		s.Workload.Puts = ratio(28, 100)
		s.RequireProbes(core.ProbeCollected)
	}},
	{"conditions", "half of the keys, including the hottest, get only conditional writes; half of those are locks with a TTL", true, 4, func(s *Scenario) {
		s.Workload.Conditional, s.Workload.Puts = s.Workload.Keys/2, ratio(40, 100)
		s.MaxEvents *= 2
		s.RequireProbes(core.ProbeConditionUnmet, core.ProbeConditionUnknown, core.ProbeConditionHandedOn, core.ProbeMandateLost)
	}},
	{"quorums", "half of the writes wait for a majority of the replicas, or for all", true, 4, func(s *Scenario) {
		s.Workload.Confirmed = ratio(1, 2)
		s.RequireProbes(core.ProbeConfirming, core.ProbeUnconfirmed)
	}},
	{"expiry", "most values have a TTL of a few seconds", true, 4, func(s *Scenario) {
		s.Workload.Puts, s.Workload.Expiring = ratio(45, 100), ratio(3, 5)
		s.RequireProbes(core.ProbeExpired)
	}},
	{"listings", "half of the time, clients list keys page by page, read a snapshot of several keys, or watch", true, 3, func(s *Scenario) {
		s.Workload.Listing = ratio(1, 2)
		s.MaxEvents *= 2
		s.RequireProbes(harness.ProbeNextPage)
	}},
	{"watches", "half of the time, clients watch keys, and may block until the next event", true, 3, func(s *Scenario) {
		s.Workload.Watches = s.Workload.Listing.Num == 0 // with listings, only a quarter are watches
		s.Workload.Listing, s.Workload.Waiting = ratio(1, 2), ratio(1, 2)
		s.MaxEvents *= 2
		s.RequireProbes(harness.ProbePageCloses, harness.ProbeWaitsForChange)
	}},
	clusterModifier("backups", 3),
	clusterModifier("limits", 2),
	clusterModifier("haste", 2).and(func(s *Scenario) {
		s.Workload.Operations, s.Workload.To, s.Workload.MaxTimeout = 500, 18*second, 3*second
		s.Workload.MinTimeout = min(s.Workload.MinTimeout, second)
		if s.Workload.Waiting.Num > 0 { // no watch may still be waiting when the cluster must be settled
			s.Core.DependencyWait = 2 * time.Second
		}
	}),
	clusterModifier(harness.LyingDisk, 0),
	clusterModifier("wrong-clock", 2),
	clusterModifier(harness.ClockAtBoot, 0),
	clusterModifier("echoes", 2),
	clusterModifier("turns", 4),
	{"variety", "clients send every form of request that the HTTP API accepts: unusual keys, values, tokens, conditions and listings, and cluster queries", true, 4, func(s *Scenario) {
		s.Workload.Variety, s.Workload.Listing = true, cmp.Or(s.Workload.Listing, ratio(1, 6))
		s.MaxEvents *= 2
		s.RequireProbes(core.ProbeBadMAC)
	}},
	clusterModifier("stops", 3),
	clusterModifier("losses", 2),
	clusterModifier("memory", 2),
	clusterModifier("stalls", 1),
	clusterModifier("mishaps", 2),
	clusterModifier("ambushes", 4),
	clusterModifier("few-faults", 3),
	clusterModifier("snapshot", 1),
	clusterModifier("upgrade", 1),
	clusterModifier("parts", 1),
	clusterModifier(harness.AutoReplace, 2),
	clusterModifier(harness.LowDisks, 1),
	clusterModifier(harness.Rollback, 0),
	clusterModifier(harness.Storm, 0).and(func(s *Scenario) {
		s.Storm = harness.StormSettings{Begin: s.Workload.From}
		if s.Workload.Conditional > 0 {
			s.Storm.Classes = shell.CommandClasses()
		}
		if !s.Core.KeepTombstones {
			s.Storm.Classes = append(s.Storm.Classes, shell.CollectionClasses()...)
		}
	}),
	clusterModifier(harness.OwnClocks, 0),
	clusterModifier(harness.RareBranches, 0),
	clusterModifier(harness.ColdValues, 0),
	clusterModifier(harness.ReadFaults, 0),
	clusterModifier(harness.Safety.String(), 0),
	clusterModifier(harness.Disaster.String(), 0),
}

// clusterModifier returns the modifier of package harness with the given name.
func clusterModifier(name string, frequency uint32) Modifier {
	m := harness.Modifiers[slices.IndexFunc(harness.Modifiers, func(m harness.Modifier) bool { return m.Name == name })]
	faultFree := name == harness.OwnClocks || name == harness.ColdValues || name == harness.Safety.String()
	return Modifier{name, m.Description, faultFree, frequency, func(s *Scenario) { m.Apply(&s.Cluster) }}
}

// and returns m, extended by changes to the workload.
func (m Modifier) and(more func(s *Scenario)) Modifier {
	first := m.apply
	m.apply = func(s *Scenario) {
		first(s)
		more(s)
	}
	return m
}

// Shorthands for the scenario tables.
const (
	second = netsim.Second
	milli  = netsim.Millisecond
)

type kinds = []netsim.FaultKind

func ratio(num, den uint32) netsim.Ratio { return netsim.Ratio{Num: num, Den: den} }

func timeRange(least, most netsim.Time) netsim.Range { return netsim.Range{Min: least, Max: most} }

// applyModifiers applies the named modifiers and appends their names to the scenario's name.
func (s *Scenario) applyModifiers(names []string) error {
	var known []string
	for _, a := range modifiers {
		known = append(known, a.Name)
	}
	for i, name := range names {
		switch {
		case name == harness.Service.String():
			return fmt.Errorf("kvsim: only the mixed scenarios have the tier %s, as in mixed+%s", name, name)
		case !slices.Contains(known, name):
			return fmt.Errorf("kvsim: unknown scenario modifier %q (known: %s)", name, strings.Join(known, ", "))
		case slices.Contains(names[:i], name):
			return fmt.Errorf("kvsim: modifier %s is given twice", name)
		case slices.Contains(s.Modifiers, name):
			return fmt.Errorf("kvsim: scenario %s already includes modifier %s", s.Name, name)
		case s.checkModifier(name) != nil:
			return s.checkModifier(name)
		}
	}
	if _, err := harness.TierAmong(slices.Concat(s.Modifiers, names)); err != nil {
		return fmt.Errorf("kvsim: %w", err)
	}
	for _, a := range modifiers {
		if !slices.Contains(names, a.Name) {
			continue
		}
		a.apply(s)
		s.Name += "+" + a.Name
		s.Modifiers = append(s.Modifiers, a.Name)
		if !a.faultFree { // see UncheckedRules
			s.DiskHangTolerance = 0
			s.MaxLateWriteDelay = 0
			s.ExpiryTolerance = 0
			s.Linearizable = s.Linearizable && s.Servers == 1
		}
	}
	return nil
}

// checkModifier returns an error if the named modifier cannot be applied to s.
func (s *Scenario) checkModifier(name string) error {
	needPeers := []string{"quorums", "turns", harness.LyingDisk, "losses", harness.AutoReplace, harness.Rollback}
	switch {
	case s.Servers == 1 && slices.Contains(needPeers, name):
		return fmt.Errorf("kvsim: scenario %s has one node, but modifier %s needs at least two", s.Name, name)
	case name == "stalls" && s.ChaosEnd < 20*second:
		return fmt.Errorf("kvsim: the fault phase of scenario %s is too short for modifier %s, which needs 20 s", s.Name, name)
	case s.HasFixedSchedule && slices.Contains([]string{"haste", "administration", "few-faults", harness.AutoReplace}, name):
		return fmt.Errorf("kvsim: scenario %s has a fixed schedule of node failures, which modifier %s would change", s.Name, name)
	}
	return nil
}

// UncheckedRules returns the names of the rules that are checked in the base scenario but not with these modifiers,
// because they assume that only the base scenario's faults occur.
func (s *Scenario) UncheckedRules() (names []string) {
	name, _, _ := strings.Cut(s.Name, "+")
	row, err := ScenarioNamed(name)
	for _, r := range rules {
		if err == nil && row.checks(r) && !s.checks(r) {
			names = append(names, r.Name)
		}
	}
	if row.Linearizable && !s.Linearizable {
		names = append(names, Linearizability)
	}
	return names
}

// Modifiers returns all scenario modifiers.
func Modifiers() []Modifier { return slices.Clone(modifiers) }
