package harness

import (
	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/netsim"
)

// With Cluster.Upgrades, the initial members bootstrap with a configuration of previousFormats, like the one that a
// migrated cluster starts with. Each holds the upgrade back until it is restarted, regardless of other faults, and the
// cluster commits the upgrade once all have been.

// previousFormats returns the minimum release of the cluster before its upgrade.
func (r *Run) previousFormats() release.Number {
	if r.Seed.Draw("previous release")%2 == 0 {
		return release.V060
	}
	return release.V050
}

// upgradeTime returns the time from which a node that starts allows the upgrade.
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

// isBeforeUpgrade reports whether a node that starts now must hold the upgrade back.
func (r *Run) isBeforeUpgrade(node int) bool {
	return r.Cluster.Upgrades && node < r.Cluster.NumInitialMembers() && (r.Servers[node] == nil || r.World.Now() < r.Cluster.upgradeTime(r.Seed, node))
}
