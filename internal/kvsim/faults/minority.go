package faults

import (
	"math/bits"

	"github.com/sequitur-kv/sequitur/internal/impact"
	"github.com/sequitur-kv/sequitur/netsim"
)

// breakMinority returns the faults that break a region, or else the largest minority of each shard, from just before
// the last burst until s.Heals. In two of three runs these nodes stay half alive, and in the others they are out of the
// cluster.
func breakMinority(seed netsim.Seed, draw *netsim.Stream, s Shape, lastBurst netsim.Time, rotates bool) (schedule netsim.Schedule, minority netsim.NodeSet) {
	half, all := seed.Stream("half alive"), netsim.FirstNodes(s.Nodes)
	staysAlive := half.Below(3) > 0
	add := func(f netsim.Fault, neighbors netsim.NodeSet) {
		if minority |= f.Nodes; !staysAlive || half.Below(8) == 0 {
			schedule = append(schedule, f)
			return
		}
		for range 1 + half.Below(4)/3 {
			for _, impairment := range impair(&half, f.Nodes, neighbors&^f.Nodes, all&^f.Nodes) {
				impairment.At, impairment.For = f.At, f.For
				schedule = append(schedule, impairment)
			}
		}
	}
	if len(s.Regions) > 0 {
		f := outage(draw, s, 0, lastBurst, s.Heals-lastBurst)
		if f.Nodes = s.Regions[draw.Below(uint64(len(s.Regions)))]; f.Kind == netsim.Isolate {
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
			node, at := netsim.NodeID(first+(offset+i)%size), lastBurst-draw.Between(0, 20*milli)
			add(outage(draw, s, node, at, s.Heals-at), netsim.FirstNodes(first+size)&^netsim.FirstNodes(first))
		}
		first += size
	}
	return schedule, minority
}

// impair returns faults, without their times, that leave nodes half alive. neighbors are the other nodes of their
// shards, and others are all other servers. Links to clients stay intact.
func impair(draw *netsim.Stream, nodes, neighbors, others netsim.NodeSet) []netsim.Fault {
	both := func(f netsim.Fault, peers netsim.NodeSet) []netsim.Fault {
		inbound, outbound := f, f
		inbound.Nodes, inbound.Peers, outbound.Nodes, outbound.Peers = peers, nodes, nodes, peers
		return []netsim.Fault{inbound, outbound}
	}
	block := netsim.Fault{Kind: netsim.Block}
	switch draw.Below(10) {
	case 0, 1: // deaf
		return both(block, others)[:1]
	case 2: // mute
		return both(block, others)[1:]
	case 3, 4: // one direction of one link
		peer := pickNode(draw, []netsim.NodeSet{neighbors, neighbors, others}[draw.Below(3)])
		return []netsim.Fault{both(block, peer)[draw.Below(2)]}
	case 5, 6:
		loss := netsim.Fault{Kind: netsim.Loss, Chance: netsim.Ratio{Num: uint32(5 + draw.Below(5)), Den: 10}}
		lossy := both(loss, []netsim.NodeSet{others, others, pickNode(draw, neighbors)}[draw.Below(3)])
		return [][]netsim.Fault{lossy, lossy[:1], lossy[1:]}[draw.Below(3)]
	case 7, 8: // a node considers its disk hanging after 0.6 to 1.2 s
		longest := []netsim.Time{1200 * milli, 1200 * milli, 3 * netsim.Second}[draw.Below(3)]
		return []netsim.Fault{{Kind: netsim.SlowSync, Nodes: nodes, Amount: draw.Between(impact.EvidentSyncDelay, longest) / milli * milli}}
	default:
		return []netsim.Fault{{Kind: netsim.ShortMemory, Nodes: nodes}}
	}
}

// pickNode returns a set with a random one of nodes.
func pickNode(draw *netsim.Stream, nodes netsim.NodeSet) netsim.NodeSet {
	for range draw.Below(uint64(nodes.Len())) {
		nodes &= nodes - 1
	}
	return netsim.Nodes(netsim.NodeID(bits.TrailingZeros64(uint64(nodes))))
}
