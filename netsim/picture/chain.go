package picture

import (
	"slices"

	"github.com/sequitur-kv/sequitur/netsim"
)

// markEvent is the event that a mark is about: the last thing that its node handled by
// then; -1 if there is none.
func (p *Picture) markEvent(m mark) int {
	for i := len(p.events) - 1; i >= 0; i-- {
		e := &p.events[i]
		if e.at > m.at || m.node != netsim.NoNode && e.node != m.node {
			continue
		}
		switch e.kind {
		case netsim.Sent, netsim.Lost, netsim.Probed, netsim.Told, netsim.Became: // nothing that a node has handled
		default:
			return i
		}
	}
	return -1
}

// chain is how an event came about: what triggered it, what triggered that, back to
// the beginning, which comes first. A timer that was set when it last went off is a
// beginning: otherwise each heartbeat would lead back to the start of its node.
func (p *Picture) chain(last int) []int {
	var chain []int
	for i := last; i >= 0; {
		chain = append(chain, i)
		cause := p.find(p.events[i].cause)
		if cause >= 0 && p.events[i].kind == netsim.Woke && p.events[cause].kind == netsim.Woke {
			break
		}
		i = cause
	}
	slices.Reverse(chain)
	return chain
}
