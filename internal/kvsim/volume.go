package kvsim

import (
	"github.com/sequitur-kv/sequitur/internal/kvsim/volume"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// The scenarios of package volume take only the modifier cold-values.
var volumeRows = []struct {
	volume.Scenario
	seeds   int
	purpose string
}{
	{volume.Scenario{ID: "volume-outage", Event: volume.Outage, Nodes: 3, Regions: 3}, 10, "a node in a distant region catches up on thousands of keys, under steady writes and on links with limited bandwidth"},
	{volume.Scenario{ID: "volume-local", Event: volume.Outage, Nodes: 3, Regions: 1}, 5, "the same within one region"},
	{volume.Scenario{ID: "volume-production", Event: volume.Outage, Nodes: 3, Regions: 3, Production: true}, 1, "the same as volume-outage, with the default limits and timeouts, and more data"},
	{volume.Scenario{ID: "volume-replacement", Event: volume.Replacement, Nodes: 4, Regions: 3}, 10, "a node loses its disk and copies its shard, under steady writes"},
	{volume.Scenario{ID: "volume-reshard", Event: volume.Reshard, Nodes: 6, Regions: 3}, 10, "nodes copy and give up thousands of keys in a reshard, under steady writes"},
	{volume.Scenario{ID: "volume-restore", Event: volume.Restore, Nodes: 6, Regions: 3}, 10, "a node imports thousands of keys into shards that span distant regions, under steady writes"},
	{volume.Scenario{ID: "volume-expiry", Event: volume.Expiry, Nodes: 3, Regions: 1}, 5, "most keys expire within a second, under steady writes"},
}

// findVolume returns the volume scenario with a name, or nil.
func findVolume(name string) lab.System {
	for _, row := range volumeRows {
		if row.ID == name {
			return row.Scenario
		}
	}
	return nil
}

// swarmVolumeOneIn is the number of the swarm's seeds for each one that runs a volume scenario. Such a run costs about
// as much as eight others.
const swarmVolumeOneIn = 100

// pickVolume returns a volume scenario with low limits for a few seeds, and otherwise nil.
func pickVolume(seed uint64) lab.System {
	draw := netsim.Seed(seed).Stream("volume")
	if draw.Below(swarmVolumeOneIn) != 0 {
		return nil
	}
	for {
		row := volumeRows[draw.Below(uint64(len(volumeRows)))]
		switch {
		case row.Production:
		case draw.Below(2) == 0:
			return row.WithColdValues()
		default:
			return row.Scenario
		}
	}
}

// IsHeavy reports whether one run of a system takes seconds and gigabytes of memory.
func IsHeavy(system lab.System) bool {
	s, ok := system.(volume.Scenario)
	return ok && s.Production
}
