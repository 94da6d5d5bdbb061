package kvsim

import (
	"slices"

	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
	"github.com/sequitur-kv/sequitur/internal/kvsim/mixed"
	"github.com/sequitur-kv/sequitur/internal/kvsim/workload"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// pickOtherWorkload returns the volume or mixed scenario for a seed of the swarm, or nil if it has the plain workload.
func pickOtherWorkload(seed uint64, tier harness.Tier) lab.System {
	if system := pickVolume(seed); system != nil && tier == harness.Safety {
		return system
	}
	if tier == harness.Service || netsim.Seed(seed).Draw("workload")%100 < 66 {
		return pickMixed(seed, tier)
	}
	return nil
}

// swarmMixedNames are the mixed scenarios that a random choice picks from. A repeated name is picked more often.
var swarmMixedNames = []string{
	"mixed", "mixed-three", "mixed-three", "mixed-three", "mixed-four", "mixed-five", "mixed-regions", "mixed-links", "mixed-limited",
}

// swarmScalingOneIn is the number of mixed safety runs for each one with a replica count.
const swarmScalingOneIn = 10

// pickMixed returns a mixed scenario of a tier. In most of them, the clients have consistency settings, as the real ones
// do. A third have modifiers besides those with a mixedShare.
func pickMixed(seed uint64, tier harness.Tier) lab.System {
	draw := netsim.Seed(seed).Stream("mixed")
	name := swarmMixedNames[draw.Below(uint64(len(swarmMixedNames)))]
	if draw.Below(40) == 0 { // its runs are slow
		name = "mixed-large"
	}
	var parameters []string
	switch draw.Below(6) {
	case 0:
	case 1:
		parameters = append(parameters, "consistency="+string(workload.Strong))
	default:
		parameters = append(parameters, "consistency="+string(workload.AllSettings))
	}
	switch {
	case draw.Below(3) > 0:
	case tier == harness.Service:
		parameters = append(parameters, harness.LowDisks)
	default:
		parameters = append(parameters, pickModifiers(&draw)...)
	}
	for _, modifier := range mixed.Modifiers() {
		if share, _ := mixedShare(modifier, tier); share.Hits(netsim.Seed(seed).Draw("mixes in " + modifier)) {
			parameters = append(parameters, modifier)
		}
	}
	if tier == harness.Safety && netsim.Seed(seed).Draw("scaling")%swarmScalingOneIn == 0 {
		name = scalingName
		parameters = slices.DeleteFunc(parameters, func(p string) bool {
			return slices.Contains(mixed.Modifiers(), p) && !slices.Contains(mixed.ScalingModifiers(), p)
		})
	}
	s, err := findMixed(name).(mixed.Scenario).WithParameters(parameters)
	if err != nil {
		panic(err) // each scenario takes every modifier that its tier has a share of
	}
	return s
}

// mixedShare is harness.SwarmShare, extended to the modifiers that only the mixed scenarios have.
func mixedShare(modifier string, tier harness.Tier) (share netsim.Ratio, ok bool) {
	if modifier == mixed.RareRequests {
		return netsim.Ratio{Num: map[harness.Tier]uint32{harness.Safety: 2, harness.Disaster: 4}[tier], Den: 6}, true
	}
	if modifier == mixed.Revisions {
		return netsim.Ratio{Num: 1, Den: 2}, true
	}
	if modifier == mixed.Deadlines {
		return netsim.Ratio{Num: map[harness.Tier]uint32{harness.Safety: 2, harness.Disaster: 2}[tier], Den: 6}, true
	}
	if modifier == mixed.MissingVolumes {
		return netsim.Ratio{Num: map[harness.Tier]uint32{harness.Safety: 1}[tier], Den: 6}, true
	}
	return harness.SwarmShare(modifier, tier)
}

// pickModifiers returns one to three of the modifiers without a mixedShare, in table order.
func pickModifiers(draw *netsim.Stream) []string {
	names := slices.DeleteFunc(mixed.Modifiers(), func(name string) bool {
		_, hasShare := mixedShare(name, harness.Safety)
		return hasShare
	})
	for count := 1 + int(draw.Below(3)); len(names) > count; {
		at := int(draw.Below(uint64(len(names))))
		names = slices.Delete(names, at, at+1)
	}
	return names
}
