package storm

import (
	"github.com/sequitur-kv/sequitur/internal/impact"
	"github.com/sequitur-kv/sequitur/netsim"
)

// Impair returns faults, without their times, that leave nodes half alive. neighbors are the nodes that they work with
// most. Links to clients stay intact.
func (s Storm) Impair(draw *netsim.Stream, nodes, neighbors netsim.NodeSet) []netsim.Fault {
	others := s.Targets &^ nodes
	both := func(f netsim.Fault, peers netsim.NodeSet) []netsim.Fault {
		inbound, outbound := f, f
		inbound.Nodes = peers
		inbound.Peers = nodes
		outbound.Nodes = nodes
		outbound.Peers = peers
		return []netsim.Fault{inbound, outbound}
	}
	block := netsim.Fault{Kind: netsim.Block}
	switch draw.Below(10) {
	case 0, 1: // deaf
		return both(block, others)[:1]
	case 2: // mute
		return both(block, others)[1:]
	case 3, 4: // one direction of one link
		peer := PickNode(draw, pick(draw, neighbors, neighbors, others))
		return []netsim.Fault{pick(draw, both(block, peer)...)}
	case 5, 6:
		loss := netsim.Fault{Kind: netsim.Loss, Chance: netsim.Ratio{Num: uint32(5 + draw.Below(5)), Den: 10}}
		neighbor := PickNode(draw, neighbors)
		lossy := both(loss, pick(draw, others, others, neighbor))
		return pick(draw, lossy, lossy[:1], lossy[1:])
	case 7, 8: // a disk that seems to hang
		longest := pick(draw, 1200*milli, 1200*milli, 3*netsim.Second)
		return []netsim.Fault{{Kind: netsim.SlowSync, Nodes: nodes, Amount: draw.Between(impact.EvidentSyncDelay, longest) / milli * milli}}
	default:
		return []netsim.Fault{{Kind: netsim.ShortMemory, Nodes: nodes}}
	}
}

// halfAlive impairs one node for the whole storm.
func (s Storm) halfAlive(draw *netsim.Stream) (schedule netsim.Schedule) {
	node := PickNode(draw, s.Targets)
	for _, f := range s.Impair(draw, node, s.Targets&^node) {
		f.At, f.For = s.Begin, s.End-s.Begin
		if f.Kind != netsim.ShortMemory { // that kind is opt-in
			schedule = append(schedule, f)
		}
	}
	return schedule
}
