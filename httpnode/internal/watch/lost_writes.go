package watch

import (
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/view"
)

// A plain write is lost if the only node that holds it loses its disk (SPEC §13). No later change undoes it for a client
// that has seen it, so that client must start over.

// mayShowLostWrite reports whether the watcher's session may include a write that is lost in the configuration c.
func (w *Watcher) mayShowLostWrite(c *view.Configuration) bool {
	for _, dot := range w.session.Vector {
		hasRetired := c.Retired(dot.Replica, c.Epoch) && !c.Retired(dot.Replica, w.position.Epoch)
		if dot.Seq > survivingSeq(c, dot) || hasRetired && mayHaveDied(dot.Replica, w.configuration, c) {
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

// survivingSeq returns dot.Seq, or the last write of its replica id if the later ones are known to be lost.
func survivingSeq(c *view.Configuration, dot causal.Dot) uint64 {
	switch a := c.Assignment(dot.Replica); {
	case a == nil || !a.Dead || !a.Fixed:
		return dot.Seq
	case len(a.Finals) == 0:
		return 0
	default:
		return min(dot.Seq, a.Finals[len(a.Finals)-1].Seq)
	}
}

// withoutLostWrites returns v without the writes that are lost in the configuration c.
func withoutLostWrites(c *view.Configuration, v causal.Vector) (surviving causal.Vector) {
	for _, dot := range v {
		surviving = surviving.Raise(causal.Dot{Replica: dot.Replica, Seq: survivingSeq(c, dot)})
	}
	return surviving
}
