package watch

import (
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
)

// A plain write is lost if the only node that holds it loses its disk (SPEC §13). No later change undoes it for a client
// that has seen it, so that client must start over.

// mayShowLostWrite reports whether the watcher's session may include a write that is lost in the configuration c.
func (w *Watcher) mayShowLostWrite(c *view.Configuration) bool {
	for _, dot := range w.session.Vector {
		hasRetired := c.Retired(dot.Replica, c.Epoch) && !c.Retired(dot.Replica, w.position.Epoch)
		if w.isNewlyLost(c, dot) || hasRetired && mayHaveDied(dot.Replica, w.configuration, c) {
			return true
		}
	}
	return false
}

// mayHaveDied reports whether a replica id that has retired by the configuration c may have lost writes that were not
// known as lost in the configuration before, which may be nil.
func mayHaveDied(id causal.ReplicaID, before, c *view.Configuration) bool {
	if before == nil {
		return len(c.Ended) > 0
	}
	a := before.Assignment(id)
	return len(c.Ended) > len(before.Ended) || a != nil && a.Dead && !a.Fixed
}

// isNewlyLost reports whether the write dot is lost in some slot, and the watcher may not have started over since.
func (w *Watcher) isNewlyLost(c *view.Configuration, dot causal.Dot) bool {
	a := c.Assignment(dot.Replica)
	if a == nil || !a.Dead || !a.Fixed {
		return false
	}
	wasKnown := w.position.Epoch > a.Round
	if w.configuration != nil {
		wasKnown = w.configuration.Rounds == c.Rounds
	}
	if wasKnown {
		return false
	}
	for slot := range shard.Slot(shard.Slots) {
		if a.Slots.Has(slot) && dot.Seq > a.FinalSeq(slot) {
			return true
		}
	}
	return false
}
