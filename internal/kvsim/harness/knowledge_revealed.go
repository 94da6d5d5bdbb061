package harness

import (
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/kvsim/shell"
)

// recordRevealedDots records that these writes were revealed to a peer or client, which implies that each was durable
// at its origin.
func (g *Knowledge) recordRevealedDots(dots causal.Vector) {
	for _, dot := range dots {
		g.recordRevealedDot(dot)
	}
}

func (g *Knowledge) recordRevealedDot(dot causal.Dot) {
	if of := g.Replica(dot.Replica); of != nil {
		of.shown = max(of.shown, dot.Seq)
	}
}

// recordRevealedContext is recordRevealedDots for the context of a version.
func (g *Knowledge) recordRevealedContext(context causal.Packed) {
	for dot := range context.Dots {
		g.recordRevealedDot(dot)
	}
}

// observeMessage records the sender's state as revealed by a delivered message. A message from an earlier incarnation
// implies nothing about the current one.
func (g *Knowledge) observeMessage(from int, m *wire.Message) {
	if beat, ok := m.Body.(*wire.Heartbeat); ok {
		last := &g.lastHeartbeat[from]
		if same, _ := last.Body.(*wire.Heartbeat); same == beat && last.From == m.From && last.Epoch == m.Epoch && last.Cluster == m.Cluster {
			return
		}
		*last = *m
	}
	g.lifeShown[from] = g.lifeShown[from] || g.lives[from] == m.From
	g.Witnessed = g.Witnessed || m.Cluster != 0
	claims := func(have causal.Coverage) {
		for i := range have {
			g.recordRevealedDots(have[i].Vector)
		}
	}
	switch b := m.Body.(type) {
	case *wire.Heartbeat:
		claims(b.Have)
	case *wire.DurabilityReport:
		claims(b.Have)
		g.recordRevealedDots(b.Watermark.Vector)
	case *wire.LogAppend:
		if b.Entry != nil {
			claims(b.Entry.Needs)
		}
	case *wire.Batch:
		g.recordRevealedDot(causal.Dot{Replica: b.Replica, Seq: b.To})
		for i := range b.Writes {
			g.recordRevealedContext(b.Writes[i].Context)
		}
	case *wire.Pull:
		if !b.Full { // the vector of a voided copy stands for all writes of some replica ids
			g.recordRevealedDots(b.Have)
		}
	case *wire.State:
		claims(b.To)
		for i := range b.Versions {
			g.recordRevealedContext(b.Versions[i].Context)
		}
	case *wire.Forward:
		g.recordRevealedDots(b.Context.Vector)
	case *wire.Reply:
		g.recordRevealedContext(b.Context)
		SetMapEntry(&g.Replied, b.Dot, true)
	}
}

// recordPostedKeys adds the keys of a request to g.Posted, if it is a POST or a strong read, or to g.Conditional.
func (g *Knowledge) recordPostedKeys(request *shell.Request) {
	if request.If.Asked {
		SetMapEntry(&g.Conditional, request.Key, true)
	}
	if request.Op == wire.OpChange {
		write, _ := wire.ReadWrite(request.Value) // encoded by a simulated client, so valid
		for i := range write.Changes {
			SetMapEntry(&g.Posted, write.Changes[i].Key, true)
		}
	}
	for i := 0; request.Quorum && i < len(request.Query.Keys); i++ {
		SetMapEntry(&g.Posted, request.Query.Keys[i], true)
	}
}
