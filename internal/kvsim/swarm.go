package kvsim

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/internal/words"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// SwarmName is the scenario in which each seed draws a mix: a row, and additions. Additions behind
// the name, as in "swarm+conditions+turns", are in every mix.
const SwarmName = "swarm"

// SwarmSeeds is how many of its seeds "make seeds" runs.
const SwarmSeeds = 600

// swarm is that scenario as the tools of package lab see it.
type swarm struct {
	always []string // additions, in the order of their table
	bases  []string // the rows that have or take them all
	judge  string   // see lab.Judged
}

var (
	_ lab.Swarm    = swarm{}
	_ lab.Reviewed = swarm{}
	_ lab.Judged   = swarm{}
)

// Swarm is the swarm without additions that every mix has.
func Swarm() lab.System {
	w, _ := newSwarm(nil) // only a name can be wrong
	return w
}

// newSwarm makes the swarm whose mixes all have some additions.
func newSwarm(always []string) (swarm, error) {
	standard := Standard()
	if err := standard.add(always); err != nil {
		return swarm{}, err
	}
	w := swarm{always: standard.Has}
	for i, row := range rows {
		s, _ := ScenarioNamed(row.Name)
		// A row without values of its own is a mix, which the swarm draws anyway.
		if (i == 0 || row.tune != nil) && !slices.ContainsFunc(w.always, func(name string) bool { return s.checkModifier(name) != nil }) {
			w.bases = append(w.bases, row.Name)
		}
	}
	return w, nil
}

// mix draws the scenario of a seed. Each seed first draws how many additions it wants: a few let
// each feature go deep, many make them meet.
func (w swarm) mix(seed uint64) Scenario {
	draw := netsim.Seed(seed).Stream("mix")
	s, _ := ScenarioNamed(w.bases[draw.Below(uint64(len(w.bases)))])
	density := uint32(1 + draw.Below(3))
	var names []string
	for _, a := range modifiers {
		drawn := share(density*a.frequency, 24).Hits(netsim.Seed(seed).Draw("mixes in " + a.Name))
		if (drawn || slices.Contains(w.always, a.Name)) && !slices.Contains(s.Has, a.Name) && s.checkModifier(a.Name) == nil {
			names = append(names, a.Name)
		}
	}
	if err := s.add(names); err != nil {
		panic(err) // each name was accepted above
	}
	s.Linearizable = s.Linearizable || w.judge != ""
	return s
}

// Of implements lab.Swarm.
func (w swarm) Of(seed uint64) lab.System { return w.mix(seed).System() }

// Toward implements lab.Swarm: each mix has the additions of the pair that has met least.
func (w swarm) Toward(t lab.Tally) lab.System {
	promised := w.promised()
	// Pairs that are equally rare take turns: one that no mix brings about must not take all the time.
	draw := netsim.Seed(t.At(effortPrefix+steps, 0)).Stream("toward")
	first := int(draw.Below(uint64(len(promised))))
	rarest := slices.MinFunc(slices.Concat(promised[first:], promised[:first]), func(a, b *pair) int {
		return int(t.At(a.row, inRuns)) - int(t.At(b.row, inRuns))
	})
	always := slices.Clone(w.always)
	for _, name := range []string{rarest.one.modifier, rarest.other.modifier} {
		if name != "" && !slices.Contains(always, name) {
			always = append(always, name)
		}
	}
	toward, err := newSwarm(always)
	if err != nil {
		panic(err) // a feature names an addition that does not exist
	}
	toward.judge = w.judge
	return toward
}

// Name implements lab.System.
func (w swarm) Name() string { return strings.Join(append([]string{SwarmName}, w.always...), "+") }

// String describes the swarm in a line, for people.
func (w swarm) String() string {
	return fmt.Sprintf("%s: each seed draws one of %s, and some of %s", w.Name(),
		words.Counted(len(w.bases), "scenario"), words.Counted(len(modifiers), "addition"))
}

// Cast implements lab.System. Each mix has a cast of its own; the swarm promises pairs instead of situations.
func (swarm) Cast() lab.Cast {
	c := Standard().System().Cast()
	c.Sometimes = nil
	return c
}

// Draw implements lab.System.
func (w swarm) Draw(seed uint64) lab.Case { return w.Of(seed).Draw(seed) }

// Runner implements lab.System.
func (w swarm) Runner() lab.Runner { return swarmRunner{w} }

// ParseRequest implements lab.System.
func (swarm) ParseRequest(*lab.Operation, []string, []string) (lab.Request, error) {
	return nil, errors.New(`a capsule names a mix, not the swarm; "simulate run --scenario swarm --seed N" prints the mix of a seed`)
}

// With implements lab.Judged.
func (w swarm) With(judge string) (lab.System, error) {
	if _, err := (system{}).With(judge); err != nil {
		return nil, err
	}
	w.judge = judge
	return w, nil
}

// Judge implements lab.Judged.
func (w swarm) Judge() string { return w.judge }

// swarmRunner runs each seed in its mix.
type swarmRunner struct{ swarm }

// Run implements lab.Runner.
func (r swarmRunner) Run(seed uint64) lab.Result { return NewRunner(r.mix(seed)).Run(seed) }

// Replay implements lab.Runner.
func (r swarmRunner) Replay(c *lab.Case, o lab.Options) lab.Result {
	return NewRunner(r.mix(c.Seed)).Replay(c, o)
}
