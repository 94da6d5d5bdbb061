package kvsim

import (
	"github.com/sequitur-kv/sequitur/internal/kvsim/volume"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// The scenarios of package volume take neither modifiers nor parameters.
var volumeRows = []struct {
	volume.Scenario
	seeds   int
	purpose string
}{
	{volume.Scenario{ID: "volume-outage", Event: volume.Outage, Nodes: 3, Regions: 3}, 0, "a node in a distant region catches up on thousands of keys, under steady writes and on links with limited bandwidth"},
	{volume.Scenario{ID: "volume-local", Event: volume.Outage, Nodes: 3, Regions: 1}, 0, "the same within one region"},
	{volume.Scenario{ID: "volume-production", Event: volume.Outage, Nodes: 3, Regions: 3, Production: true}, 0, "the same as volume-outage, with the default limits and timeouts, and more data"},
	{volume.Scenario{ID: "volume-replacement", Event: volume.Replacement, Nodes: 4, Regions: 3}, 0, "a node loses its disk and copies its shard, under steady writes"},
	{volume.Scenario{ID: "volume-reshard", Event: volume.Reshard, Nodes: 6, Regions: 3}, 0, "nodes copy and give up thousands of keys in a reshard, under steady writes"},
	{volume.Scenario{ID: "volume-restore", Event: volume.Restore, Nodes: 6, Regions: 3}, 0, "a node imports thousands of keys into shards that span distant regions, under steady writes"},
	{volume.Scenario{ID: "volume-expiry", Event: volume.Expiry, Nodes: 3, Regions: 1}, 0, "most keys expire within a second, under steady writes"},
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
