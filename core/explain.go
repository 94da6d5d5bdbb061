package core

import (
	"fmt"
	"strings"

	"github.com/sequitur-kv/sequitur/core/causal"
)

// Wait is what a request waits for, as of the last Step. The zero value is that of one that does not wait.
type Wait struct {
	Why   string     // a clause for people
	Write causal.Dot // that is not here; zero: it waits for something else
}

// WaitsFor says what a request of an own client waits for.
func (m *Machine) WaitsFor(id RequestID) Wait {
	if c := m.waiting.own[id]; c != nil {
		w := Wait{Why: m.waitsFor(c)}
		if c.state == callParked {
			w.Write = c.missing
		}
		return w
	}
	for _, p := range m.administration.requests {
		switch {
		case p.request != id:
		case p.decided:
			return Wait{Why: "the change is decided, and being carried out"}
		default:
			return Wait{Why: "the change is not decided yet"}
		}
	}
	return Wait{}
}

func (m *Machine) waitsFor(c *call) string {
	asked := m.askedFor(c)
	switch {
	case c.state == callConfirming:
		have, want := m.copiesOf(c, &c.result)
		return fmt.Sprintf("the write is made, and %d of the %s wanted are known to have it", have, counted(want, "replica"))
	case c.made():
		return "the write is made, and other replicas have not confirmed yet that it holds"
	case c.state == callDeciding:
		return "more than half of the replicas have to agree first"
	case c.state == callForwarded:
		return "the answer is to come from " + asked
	case c.missing != causal.Dot{}:
		text := m.nameOf(c.missing) + " is not here"
		if asked != "" {
			text += "; the answer may come from " + asked
		}
		return text
	case max(c.epoch, c.context.Epoch) > m.configuration.Epoch:
		return fmt.Sprintf("configuration %d is not here, only %d", max(c.epoch, c.context.Epoch), m.configuration.Epoch)
	default:
		return "this node has to hear from others first what it missed"
	}
}

// askedFor lists the members that may answer a call.
func (m *Machine) askedFor(c *call) string {
	var addresses []string
	for _, a := range c.attempts {
		if i := m.configuration.MemberOf(a.target); i >= 0 {
			addresses = append(addresses, m.addressOf(i))
		}
	}
	return strings.Join(addresses, " or ")
}

// nameOf names a write, and the member that made it if that is one still.
func (m *Machine) nameOf(dot causal.Dot) string {
	text := "write " + dot.String()
	if a := m.configuration.Assignment(dot.Replica); a != nil {
		if i := m.configuration.MemberOf(a.Life); i >= 0 {
			text += " of " + m.addressOf(i)
		}
	}
	return text
}
