package bystander

import (
	"slices"

	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// Period is a part of a run in which the bystander is active.
type Period struct {
	From, To netsim.Time
	Interval netsim.Time // between two operations, on average
	ReadOnly bool
	// Broken, if not empty, are the only nodes that get operations, each after a plain write of another key.
	Broken netsim.NodeSet
}

// Generate returns the operations of a seed, for the client with the given index. They go to random nodes, broken or
// not. Most watches resume the one of the prefix, or one of the same named keys.
func Generate(seed netsim.Seed, client, nodes int, periods ...Period) (operations []lab.Operation) {
	draw := seed.Stream("bystander")
	watched := drawKeys(&draw)
	add := func(at netsim.Time, node int, r request) {
		operations = append(operations, lab.Operation{
			Client:  client,
			Number:  len(operations),
			At:      at,
			Node:    node,
			Timeout: netsim.Second,
			Request: r,
		})
	}
	for _, p := range periods {
		for at := p.From; at < p.To; at += draw.Between(netsim.Millisecond, 2*p.Interval) {
			node := p.drawNode(&draw, nodes)
			r := drawRequest(&draw, watched)
			if p.ReadOnly && r.isWrite() {
				r = request{kind: watch, keys: r.keys[:1]}
			}
			if p.Broken != 0 {
				add(at, node, request{kind: disturb, keys: slices.Concat(r.keys, watched)[:1]})
			}
			add(at, node, r)
		}
	}
	return operations
}

func (p *Period) drawNode(draw *netsim.Stream, nodes int) int {
	for {
		node := netsim.NodeID(draw.Below(uint64(nodes)))
		if p.Broken == 0 || node < netsim.MaxNodes && p.Broken.Has(node) {
			return int(node)
		}
	}
}

func drawRequest(draw *netsim.Stream, watched []string) request {
	switch draw.Below(10) {
	case 0, 1:
		return request{kind: put, keys: drawKeys(draw), aside: draw.Below(2) == 0}
	case 2:
		return request{kind: remove, keys: drawKeys(draw), aside: draw.Below(2) == 0}
	case 3:
		return request{kind: read, keys: drawKeys(draw), quorum: draw.Below(3) == 0}
	case 4:
		return request{kind: read, quorum: draw.Below(3) == 0}
	case 5, 6:
		return request{kind: watch, keys: watched}
	default:
		return request{kind: watch}
	}
}

// drawKeys returns one key, or sometimes two.
func drawKeys(draw *netsim.Stream) []string {
	keys := allKeys()
	for count := 1 + int(draw.Below(3)/2); len(keys) > count; {
		at := int(draw.Below(uint64(len(keys))))
		keys = slices.Delete(keys, at, at+1)
	}
	return keys
}
