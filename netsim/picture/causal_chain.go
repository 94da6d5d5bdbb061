package picture

import (
	"slices"

	"github.com/sequitur-kv/sequitur/netsim"
)

// eventAtAnnotation returns the index of the last event that the node of the annotation m handled at or before m's
// time, or -1.
func (p *Picture) eventAtAnnotation(m annotation) int {
	for i := len(p.events) - 1; i >= 0; i-- {
		e := &p.events[i]
		if e.at > m.at || m.node != netsim.NoNode && e.node != m.node {
			continue
		}
		switch e.kind {
		case netsim.Sent, netsim.Lost, netsim.Probed, netsim.Told, netsim.Became: // outputs, not handled events
		default:
			return i
		}
	}
	return -1
}

// causalChain returns the indexes of the chain of events that caused the event with index last, earliest first. It does
// not follow a timer event back to an earlier timer event that set it, because a periodic timer would extend the chain
// to the node's start.
func (p *Picture) causalChain(last int) []int {
	var chain []int
	for i := last; i >= 0; {
		chain = append(chain, i)
		cause := p.indexOfEvent(p.events[i].cause)
		if cause >= 0 && p.events[i].kind == netsim.Woke && p.events[cause].kind == netsim.Woke {
			break
		}
		i = cause
	}
	slices.Reverse(chain)
	return chain
}
