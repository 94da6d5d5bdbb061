package faults

import (
	"github.com/sequitur-kv/sequitur/internal/impact"
	"github.com/sequitur-kv/sequitur/netsim"
)

// Outages returns the nodes that were out of the cluster for the whole of a period. only is false if any other fault
// had an effect in that period. If it is true, those nodes took no part in any request to the others.
func Outages(reports []netsim.FaultReport, nodes int, from, to netsim.Time) (out netsim.NodeSet, only bool) {
	for i := range reports {
		f := &reports[i]
		switch kind := f.Effect.Kind; {
		case !impact.Overlaps(f, from, to):
		case f.Began > from || f.Ended < to && kind != netsim.Kill || f.Effect.Class != "":
			return 0, false
		case kind == netsim.Crash || kind == netsim.Pause || kind == netsim.Kill || kind == netsim.Wipe,
			kind == netsim.Isolate && (f.Effect.Peers == 0 || f.Effect.Nodes|f.Effect.Peers == netsim.FirstNodes(nodes)):
			out |= f.Effect.Nodes
		default:
			return 0, false
		}
	}
	return out, true
}
