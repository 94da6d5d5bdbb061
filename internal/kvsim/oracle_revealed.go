package kvsim

import (
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// recordClaimedWrites records the applied vector that a server claimed for itself in a message of the given epoch.
func (g *oracle) recordClaimedWrites(server int, epoch uint64, claim causal.Coverage) {
	if left := &g.left[server]; epoch < left.epoch {
		slots := claim.Slots()
		slots = slots.Minus(&left.slots)
		claim = claim.RestrictToSlots(&slots)
	}
	if !g.shown[server].Equal(claim) { // usually they are equal
		g.shown[server] = g.shown[server].Join(claim)
	}
}

// recordRevealedDots records that these writes were revealed to a peer or client, which implies that each was durable
// at its origin.
func (g *oracle) recordRevealedDots(dots causal.Vector) {
	for _, dot := range dots {
		g.recordRevealedDot(dot)
	}
}

func (g *oracle) recordRevealedDot(dot causal.Dot) {
	if of := g.replica(dot.Replica); of != nil {
		of.shown = max(of.shown, dot.Seq)
	}
}

// recordRevealedContext is recordRevealedDots for the context of a version.
func (g *oracle) recordRevealedContext(context causal.Packed) {
	for dot := range context.Dots {
		g.recordRevealedDot(dot)
	}
}

// observeMessage records the sender's state as revealed by a delivered message. A message from an earlier incarnation
// implies nothing about the current one.
func (g *oracle) observeMessage(from int, m *wire.Message) {
	if beat, ok := m.Body.(*wire.Heartbeat); ok {
		last := &g.lastHeartbeat[from]
		if same, _ := last.Body.(*wire.Heartbeat); same == beat && last.From == m.From && last.Epoch == m.Epoch && last.Cluster == m.Cluster {
			return
		}
		*last = *m
	}
	present := g.lives[from] == m.From
	g.lifeShown[from] = g.lifeShown[from] || present
	g.witnessed = g.witnessed || m.Cluster != 0
	claims := func(have causal.Coverage, own bool) {
		if present && own {
			g.recordClaimedWrites(from, m.Epoch, have)
		}
		for i := range have {
			g.recordRevealedDots(have[i].Vector)
		}
	}
	switch b := m.Body.(type) {
	case *wire.Heartbeat:
		claims(b.Have, true)
	case *wire.DurabilityReport:
		claims(b.Have, true)
		g.recordRevealedDots(b.Watermark.Vector)
	case *wire.LogAppend:
		if b.Entry != nil {
			claims(b.Entry.Needs, false)
		}
	case *wire.Batch:
		g.recordRevealedDot(causal.Dot{Replica: b.Replica, Seq: b.To})
		for i := range b.Writes {
			g.recordRevealedContext(b.Writes[i].Context)
		}
	case *wire.Pull:
		g.recordRevealedDots(b.Have)
	case *wire.State:
		claims(b.To, true)
		for i := range b.Versions {
			g.recordRevealedContext(b.Versions[i].Context)
		}
	case *wire.Forward:
		g.recordRevealedDots(b.Context.Vector)
	case *wire.Reply:
		g.recordRevealedContext(b.Context)
	}
}
