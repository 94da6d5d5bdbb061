package faults

import (
	"github.com/sequitur-kv/sequitur/netsim"
)

// breakMinority returns the faults that break a region, or else the largest minority of each shard, from just before
// the last burst until s.Heals. In two of three runs these nodes stay half alive, and in the others they are out of the
// cluster.
func breakMinority(seed netsim.Seed, draw *netsim.Stream, s Shape, lastBurst netsim.Time, rotates bool) (schedule netsim.Schedule, minority netsim.NodeSet) {
	half := seed.Stream("half alive")
	all := netsim.FirstNodes(s.Nodes)
	staysAlive := half.Below(3) > 0
	add := func(f netsim.Fault, neighbors netsim.NodeSet) {
		minority |= f.Nodes
		if !staysAlive || half.Below(8) == 0 {
			schedule = append(schedule, f)
			return
		}
		for range 1 + half.Below(4)/3 {
			for _, impairment := range s.storm().Impair(&half, f.Nodes, neighbors&^f.Nodes) {
				impairment.At, impairment.For = f.At, f.For
				schedule = append(schedule, impairment)
			}
		}
	}
	if len(s.Regions) > 0 {
		f := s.storm().Outage(draw, 0, lastBurst, s.Heals-lastBurst)
		f.Nodes = s.Regions[draw.Below(uint64(len(s.Regions)))]
		if f.Kind == netsim.Isolate {
			f.Peers = all &^ f.Nodes
		}
		add(f, all)
		return schedule, minority
	}
	first := 0
	for _, size := range s.ShardSizes {
		offset := int(draw.Below(uint64(size)))
		if first == 0 && rotates {
			offset = 1
		} else if staysAlive && half.Below(2) == 0 { // the first node is the most likely to lead
			offset = 0
		}
		for i := range (size - 1) / 2 {
			node := netsim.NodeID(first + (offset+i)%size)
			at := lastBurst - draw.Between(0, 20*milli)
			add(s.storm().Outage(draw, netsim.Nodes(node), at, s.Heals-at), netsim.FirstNodes(first+size)&^netsim.FirstNodes(first))
		}
		first += size
	}
	return schedule, minority
}
