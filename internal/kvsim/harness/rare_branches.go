package harness

import "github.com/sequitur-kv/sequitur/netsim"

// RareBranches is the name of the modifier that sets core.Config.RareBranch.
const RareBranches = "rare-branches"

func enableRareBranches(s *Cluster) { s.TakesRareBranches = true }

// rareBranchHook returns core.Config.RareBranch for a new process of a node.
//
// netsim.Outbox.Buggify chooses the sites of a run, but fires at every fourth call. A machine that calls it in each step
// would then make no progress. So a site pauses after it has fired, for up to 0.1, 0.4, 1.6 or 6.4 s, depending on the
// run. No site fires during an undisturbed rolling restart, whose guarantees do not cover a needless election.
func (r *Run) rareBranchHook(node netsim.NodeID) func(site string) bool {
	if !r.Cluster.TakesRareBranches {
		return nil
	}
	pausedUntil := make(map[string]netsim.Time)
	return func(site string) bool {
		now := r.World.Now()
		if r.Rolling.Orderly || now < pausedUntil[site] || !r.Outbox.Buggify(site) {
			return false
		}
		longest := 100 * milli << (2 * (r.Seed.Draw("pace of "+site) % 4))
		draw := r.Seed.Stream("pause of "+site, uint64(node), uint64(now))
		pausedUntil[site] = now + draw.Between(0, longest)
		return true
	}
}
