package kvsim

import "github.com/sequitur-kv/sequitur/netsim/lab"

// A review judges what no single run shows: which features have met, what was excused, and the effort.

// tally counts all that of a run that is over.
func (r *run) tally(result *lab.Result) {
	r.tallyPairs(result)
	r.tallyExcuses(result)
	r.tallyEffort(result)
}

// Review implements lab.Reviewed.
func (s system) Review(seeds uint64, t lab.Tally) lab.Review {
	return lab.Review{reviewPairs(t, s.promised(), seeds >= scenarioPairSeeds), reviewExcuses(seeds, t), reviewEffort(s.Scenario.Name, seeds, t)}
}

// Review implements lab.Reviewed. With additions that every mix has, it promises what a scenario with these does.
func (w swarm) Review(seeds uint64, t lab.Tally) lab.Review {
	promised := w.promised()
	if len(w.always) > 0 {
		promised = (&Scenario{Has: w.always}).promised()
	}
	return lab.Review{reviewPairs(t, promised, seeds >= swarmPairSeeds), reviewExcuses(seeds, t), reviewEffort(w.Name(), seeds, t)}
}
