package kvsim

import "github.com/sequitur-kv/sequitur/netsim/lab"

// A review checks what no single run can show: pairwise coverage, the use of exemptions, and effort.

// tally adds the counts of a finished run to its result.
func (r *run) tally(result *lab.Result) {
	r.tallyPairs(result)
	r.tallyExcuses(result)
	r.tallyEffort(result)
}

// Review implements lab.Reviewed.
func (s system) Review(seeds uint64, t lab.Tally) lab.Review {
	return lab.Review{reviewPairs(t, s.promised(), seeds >= scenarioPairSeeds), reviewExcuses(seeds, t), reviewEffort(s.Scenario.Name, seeds, t)}
}

// Review implements lab.Reviewed. A swarm with fixed modifiers requires the same pairs as a scenario with those
// modifiers.
func (w swarm) Review(seeds uint64, t lab.Tally) lab.Review {
	seeds -= t.At(mixedRuns, 0) // they count nothing that is reviewed
	promised := w.promised()
	if len(w.always) > 0 {
		promised = (&Scenario{Has: w.always}).promised()
	}
	return lab.Review{reviewPairs(t, promised, seeds >= swarmPairSeeds), reviewExcuses(seeds, t), reviewEffort(w.Name(), seeds, t)}
}
