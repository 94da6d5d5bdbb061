package harness

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/netsim"
)

// With Cluster.Upgrades, the initial members bootstrap with the formats and the protocols of previousFormats, so
// their first records are in its formats. They run this tree's code throughout. Each is then restarted without that
// limit, regardless of other faults, and the cluster switches once all have been.

// previousFormats returns the release whose formats the nodes have before their upgrade.
func (r *Run) previousFormats() release.Number {
	if r.Cluster.Upgrades && r.Seed.Draw("previous release")%2 == 0 {
		return release.V060
	}
	return release.V050
}

// upgradeTime returns the time from which a node starts as this release.
func (s *Cluster) upgradeTime(seed netsim.Seed, node int) netsim.Time {
	if s.restartsInTurns(seed) { // that restart is the upgrade
		return 0
	}
	draw := seed.Stream("upgrade", uint64(node))
	return draw.Between(3*second, 9*second)
}

// upgradeFaults restarts each initial member at the time of its upgrade.
func upgradeFaults(s *Cluster, seed netsim.Seed) (schedule netsim.Schedule) {
	for node := range s.NumInitialMembers() {
		draw := seed.Stream("restart for the upgrade", uint64(node))
		schedule = append(schedule, netsim.Fault{
			Kind: []netsim.FaultKind{netsim.Stop, netsim.Stop, netsim.Crash}[draw.Below(3)], Nodes: netsim.Nodes(netsim.NodeID(node)),
			At: s.upgradeTime(seed, node), For: draw.Between(50*milli, second),
		})
	}
	return schedule
}

// HasOldNode reports whether a node still acts like the previous release, because it was not restarted in time.
func (r *Run) HasOldNode() bool {
	return slices.ContainsFunc(r.Servers, func(s *Server) bool { return s != nil && s.Settings.MaxRelease == r.previousFormats() })
}

// isBeforeUpgrade reports whether a node that starts now must act like the previous release.
func (r *Run) isBeforeUpgrade(node int) bool {
	return r.Cluster.Upgrades && node < r.Cluster.NumInitialMembers() && (r.Servers[node] == nil || r.World.Now() < r.Cluster.upgradeTime(r.Seed, node))
}
