package invariants

import (
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// A review checks properties of a whole sweep: pairwise coverage of features, how often rules grant exemptions, and the
// number of messages and latency compared with the last release.

// addSweepCounters adds the counters of a finished run to its result, for the checks of the whole sweep.
func (r *run) addSweepCounters(result *lab.Result) {
	r.tallyPairs(result)
	r.TallyExemptions(result)
	r.tallyEffort(result)
}

// Review implements lab.SweepReviewer.
func (s scenarioSystem) Review(seeds uint64, t lab.Tally) lab.Review {
	return lab.Review{reviewPairs(t, s.requiredPairs(), seeds >= scenarioPairSeeds), harness.ReviewExemptions(seeds, t), reviewEffort(s.Scenario.Name, seeds, t)}
}

// Review implements lab.SweepReviewer. A swarm with fixed modifiers requires the same pairs as a scenario with those
// modifiers.
func (w swarmSystem) Review(seeds uint64, t lab.Tally) lab.Review {
	seeds -= t.At(mixedRunsCounter, 0) // runs of packages mixed and volume have no counters to review
	promised := w.requiredPairs()
	if len(w.always) > 0 {
		promised = (&Scenario{Cluster: harness.Cluster{Modifiers: w.always}}).requiredPairs()
	}
	effort := reviewEffort(w.Name(), seeds-t.At(forcedRunsCounter, 0), t)
	return lab.Review{reviewPairs(t, promised, seeds >= swarmPairSeeds), harness.ReviewExemptions(seeds, t), effort}
}
