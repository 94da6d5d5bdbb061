package harness

import (
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/netsim"
)

// enableDisaster selects the tier Disaster, and adds the losses that only it admits.
func enableDisaster(s *Cluster) {
	s.Tier = Disaster
	s.ExtraFaults = append(s.ExtraFaults, disasterFaults)
}

// disasterFaults destroys the disks of one shard, or of at least half of the initial members, at once or one after the
// other. A cluster that has disasters of its own gets these in only some seeds.
func disasterFaults(s *Cluster, seed netsim.Seed) (schedule netsim.Schedule) {
	draw := seed.Stream("disaster")
	hasOwn := s.FalseSyncs.Count > 0 || s.RollsBack || s.HasFixedSchedule
	if hasOwn && draw.Below(5) > 0 {
		return nil
	}
	count := s.NumInitialMembers()
	var victims netsim.NodeSet
	if s.Shards > 1 && draw.Below(3) == 0 {
		victims = s.initialMembersOf(shard.ID(1 + draw.Below(uint64(s.Shards))))
	} else {
		for want := (count+1)/2 + int(draw.Below(uint64(max(1, count/2)))); victims.Len() < want; {
			victims |= netsim.Nodes(netsim.NodeID(draw.Below(uint64(count))))
		}
	}
	at := draw.Between(s.ChaosEnd/3, s.ChaosEnd*5/6)
	spread := []netsim.Time{0, 50 * milli, s.ChaosEnd / 8}[draw.Below(3)]
	deaths := ratio(uint32(draw.Below(3)), 2)
	for node := range netsim.NodeID(count) {
		if !victims.Has(node) {
			continue
		}
		f := netsim.Fault{Kind: netsim.Kill, Nodes: netsim.Nodes(node), At: at + draw.Between(0, spread)}
		if !draw.Chance(deaths) {
			f.Kind = netsim.Wipe
			f.For = draw.Between(100*milli, 2*second)
		}
		schedule = append(schedule, f)
	}
	return schedule
}
