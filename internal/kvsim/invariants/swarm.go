package invariants

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/base/words"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// SwarmName is the name of the scenario in which each seed picks a random mix: a row of the scenario table plus some
// modifiers. Modifiers appended to the name, as in "swarm+conditions+turns", are part of every mix.
const SwarmName = "swarm"

// SwarmSeeds is the number of swarm seeds that "make seeds" runs.
const SwarmSeeds = 900

// weights says how often the swarm picks a row, if more than once. A row gets one more for every five planted bugs that
// the scorecard finds with it, or with a mix of it.
var weights = map[string]int{
	"standard": 16, "disks": 4, "disks-membership": 3, "limited": 3, "collecting": 3, "conditional": 2, "contended": 2, "crowded": 2,
	"listing": 2, "restarts": 2, "replaced": 2, "forgetting": 2, "sparse": 2,
}

// swarmSystem implements lab.System for the scenario named SwarmName.
type swarmSystem struct {
	always []string     // modifiers in every mix, in table order, apart from the tier
	tier   harness.Tier // of all seeds, or zero
	bases  []string     // the rows that are compatible with all of them
	lots   []string     // the same, each as often as its weight
	judge  string       // see lab.OptionalChecker

	substitute func(seed uint64, tier harness.Tier) lab.System // see Swarm
}

var (
	_ lab.Swarm           = swarmSystem{}
	_ lab.SweepReviewer   = swarmSystem{}
	_ lab.OptionalChecker = swarmSystem{}
)

// Swarm returns the swarm in which every mix has the given modifiers. If there are none but a tier, a seed for which
// substitute returns a system runs that instead of a mix. It must return one for the tier Service.
func Swarm(always []string, substitute func(seed uint64, tier harness.Tier) lab.System) (lab.System, error) {
	tier, err := harness.TierAmong(always)
	if err != nil {
		return nil, fmt.Errorf("kvsim: %w", err)
	}
	always = slices.DeleteFunc(slices.Clone(always), func(name string) bool { return tier != 0 && name == tier.String() })
	if tier == harness.Service && len(always) > 0 {
		return nil, fmt.Errorf("kvsim: with modifiers, the swarm runs only the plain workload, which has no tier service; use mixed+service+%s", always[0])
	}
	w, err := newSwarm(always)
	w.tier = tier
	w.substitute = substitute
	return w, err
}

// newSwarm returns the swarm in which every mix has the given modifiers.
func newSwarm(always []string) (swarmSystem, error) {
	standard := Standard()
	if err := standard.applyModifiers(always); err != nil {
		return swarmSystem{}, err
	}
	w := swarmSystem{always: standard.Modifiers}
	for i, row := range rows {
		s, _ := ScenarioNamed(row.Name)
		// A row without a tune function is just a mix, which the swarm generates anyway.
		if (i == 0 || row.tune != nil) && !slices.ContainsFunc(w.always, func(name string) bool { return s.checkModifier(name) != nil }) {
			w.bases = append(w.bases, row.Name)
			w.lots = append(w.lots, slices.Repeat([]string{row.Name}, max(1, weights[row.Name]))...)
		}
	}
	return w, nil
}

// tierOf returns the tier of a seed.
func (w swarmSystem) tierOf(seed uint64) harness.Tier {
	if slices.Contains(w.always, harness.LyingDisk) || slices.Contains(w.always, harness.Rollback) {
		return cmp.Or(w.tier, harness.Disaster)
	}
	return cmp.Or(w.tier, harness.DrawTier(netsim.Seed(seed)))
}

// chooseScenario picks the scenario for a seed. It first picks a density of modifiers: few modifiers exercise each
// feature in depth, and many make features interact.
func (w swarmSystem) chooseScenario(seed uint64) Scenario {
	draw := netsim.Seed(seed).Stream("mix")
	tier := max(w.tierOf(seed), harness.Safety)
	s, _ := ScenarioNamed(w.lots[draw.Below(uint64(len(w.lots)))])
	for s.FalseSyncs.Count > 0 && tier != harness.Disaster {
		s, _ = ScenarioNamed(w.lots[draw.Below(uint64(len(w.lots)))])
	}
	density := uint32(1 + draw.Below(3))
	var names []string
	for _, a := range modifiers {
		share, ok := harness.SwarmShare(a.Name, tier)
		if !ok {
			share = ratio(density*a.frequency, 24)
		}
		drawn := share.Hits(netsim.Seed(seed).Draw("mixes in " + a.Name))
		if (drawn || slices.Contains(w.always, a.Name)) && !slices.Contains(s.Modifiers, a.Name) && s.checkModifier(a.Name) == nil {
			names = append(names, a.Name)
		}
	}
	if err := s.applyModifiers(names); err != nil {
		panic(err) // each name was accepted above
	}
	s.Linearizable = s.Linearizable || w.judge != ""
	return s
}

// Of implements lab.Swarm.
func (w swarmSystem) Of(seed uint64) lab.System {
	if system := w.substitute(seed, w.tierOf(seed)); system != nil && len(w.always) == 0 && w.judge == "" {
		return system
	}
	return w.chooseScenario(seed).System()
}

// Toward implements lab.Swarm. It returns a swarm in which every seed has the modifiers that enable the least covered
// pair of features.
func (w swarmSystem) Toward(t lab.Tally) lab.System {
	if w.tier != 0 { // some pairs need another tier
		return w
	}
	promised := w.requiredPairs()
	// Break ties at random, so that a pair which no mix produces does not take all the time.
	draw := netsim.Seed(t.At(harness.EffortPrefix+harness.StepsMetric, 0)).Stream("toward")
	first := int(draw.Below(uint64(len(promised))))
	rarest := slices.MinFunc(slices.Concat(promised[first:], promised[:first]), func(a, b *factorPair) int {
		return int(t.At(a.row, columnRuns)) - int(t.At(b.row, columnRuns))
	})
	always := slices.Clone(w.always)
	for _, name := range []string{rarest.one.modifier, rarest.other.modifier} {
		if name != "" && !slices.Contains(always, name) {
			always = append(always, name)
		}
	}
	toward, err := newSwarm(always)
	if err != nil {
		panic(err) // a feature names an unknown modifier
	}
	toward.judge = w.judge
	toward.substitute = w.substitute
	return toward
}

// Name implements lab.System.
func (w swarmSystem) Name() string {
	parts := append([]string{SwarmName}, w.always...)
	if w.tier != 0 {
		parts = append(parts, w.tier.String())
	}
	return strings.Join(parts, "+")
}

// String describes the swarm in one line.
func (w swarmSystem) String() string {
	if w.tier == harness.Service {
		return w.Name() + ": each seed picks a cluster, a mixed workload and faults at random"
	}
	return fmt.Sprintf("%s: each seed picks a cluster, a workload and faults at random (from %s and %s)", w.Name(),
		words.Counted(len(w.bases), "scenario"), words.Counted(len(modifiers), "modifier"))
}

// Cast implements lab.System. It returns the nodes of the standard scenario, although each seed's scenario has its own.
// The swarm requires pairs of features to be covered, instead of coverage probes.
func (swarmSystem) Cast() lab.Cast {
	c := Standard().System().Cast()
	c.Sometimes = nil
	return c
}

// Draw implements lab.System.
func (w swarmSystem) Draw(seed uint64) lab.Case { return w.Of(seed).Draw(seed) }

// Runner implements lab.System.
func (w swarmSystem) Runner() lab.Runner { return swarmRunner{w} }

// ParseRequest implements lab.System.
func (swarmSystem) ParseRequest(*lab.Operation, []string, []string) (lab.Request, error) {
	return nil, errors.New(`a capsule must name a specific scenario, not swarm; "simulate run --scenario swarm --seed N" prints the scenario of a seed`)
}

// With implements lab.OptionalChecker.
func (w swarmSystem) With(judge string) (lab.System, error) {
	if _, err := (scenarioSystem{}).With(judge); err != nil {
		return nil, err
	}
	if w.tier == harness.Service {
		return nil, fmt.Errorf("the check %s needs the plain workload, which has no tier %s", judge, w.tier)
	}
	w.judge = judge
	return w, nil
}

// Judge implements lab.OptionalChecker.
func (w swarmSystem) Judge() string { return w.judge }

// Rows of a tally that count the seeds of a swarm.
const (
	mixedRunsCounter  = "mixed runs"              // ran its substitute
	forcedRunsCounter = "runs with rare branches" // ran a mix whose effort does not count
)

// swarmRunner runs each seed in the scenario that the seed selects.
type swarmRunner struct{ swarmSystem }

// Run implements lab.Runner.
func (r swarmRunner) Run(seed uint64) lab.Result {
	system := r.Of(seed)
	result := system.Runner().Run(seed)
	if mix, isMix := system.(scenarioSystem); !isMix {
		result.Tally.Count(mixedRunsCounter, 1)
	} else if mix.TakesRareBranches { // they cause work on purpose
		maps.DeleteFunc(result.Tally, func(row string, _ []uint64) bool { return strings.HasPrefix(row, harness.EffortPrefix) })
		result.Tally.Count(forcedRunsCounter, 1)
	}
	return result
}

// Replay implements lab.Runner.
func (r swarmRunner) Replay(c *lab.Case, o lab.Options) lab.Result {
	return r.Of(c.Seed).Runner().Replay(c, o)
}
