package kvsim

import (
	"fmt"
	"slices"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/netsim"
)

// collecting has the nodes of a scenario drop tombstones, and its clients delete more. The other scenarios keep theirs, so that what
// their seeds and capsules do stays as it is.
func collecting(s Scenario, name string) Scenario {
	s.Name = name
	s.Core.KeepTombstones = false
	s.Core.ChunkBytes, s.Core.CopyBytes = 100, 500 // copies are split
	s.Workload.Puts = netsim.Ratio{Num: 28, Den: 100}
	s.Promises = append([]string{string(core.ProbeCollected)}, s.Promises...)
	return s
}

// Collecting is the scenario of those who run the store, with a store that forgets what was deleted.
func Collecting() Scenario {
	s := collecting(changing(), "collecting")
	s.Promises = append([]string{string(core.ProbeCopyWithheld)}, s.Promises...)
	return s
}

// CollectingDisks has crashes at any write as well.
func CollectingDisks() Scenario { return collecting(DisksMembership(), "collecting-disks") }

// CollectingLying has a disk that lies: a tombstone may be lost that nobody else keeps any more.
func CollectingLying() Scenario { return collecting(Lying(), "collecting-lying") }

// CollectingForgetting has shards that forget: what is left of them is less than what everybody had when tombstones were dropped.
func CollectingForgetting() Scenario { return collecting(Forgetting(), "collecting-forgetting") }

// CollectingRestoring has the founders bring backups into a store that forgets what was deleted. Nobody else does: what was deleted before
// may come back then.
func CollectingRestoring() Scenario {
	s := collecting(Restoring(), "collecting-restoring")
	s.Founders, s.Late = 0, netsim.Range{}
	return s
}

// vanished is the deletion that it stands for when a server has nothing for a key: the last one whose tombstone it has dropped,
// or has not got from somebody who had. It is nil if there is none.
func (r *run) vanished(s *server, key string) (last *write) {
	if r.scenario.Core.KeepTombstones {
		return nil
	}
	for _, dot := range r.shadow.collected[r.keyIndex(key)] {
		w := r.shadow.lookup(dot)
		if w != nil && (last == nil || last.order.compare(w.order) < 0) && hasApplied(s.machine, w, dot) {
			last = w
		}
	}
	return last
}

// hasApplied tells whether a machine holds a write, or what beats it, as far as it says itself.
func hasApplied(m *core.Machine, w *write, dot causal.Dot) bool {
	c := m.Configuration()
	if c == nil { // it does not belong to the store any more, and says nothing
		return true
	}
	return m.Have().At(w.slot).Covers(dot) || dot.Replica < c.NextReplica && c.Assignment(dot.Replica) == nil && holds(m, w.slot)
}

// hasAtLeast tells whether a server holds a write, or what beats it.
func (r *run) hasAtLeast(s *server, w *write) bool {
	if v := s.machine.Lookup(w.key); v != nil {
		return orderOf(v).compare(w.order) >= 0
	}
	gone := r.vanished(s, w.key)
	return gone != nil && gone.order.compare(w.order) >= 0
}

// collects notes which tombstones a step dropped.
func (r *run) collects(s *server, dropped []core.Collected) {
	for i := range dropped {
		dot := dropped[i].Dot
		w := r.shadow.lookup(dot)
		if w == nil {
			continue // of a disk that lied
		}
		w.destroyed = false // a message that was under way had saved it
		w.collected = true
		key := r.keyIndex(w.key)
		r.shadow.collected[key] = append(r.shadow.collected[key], dot)
		if !r.judge(atCollect, observation{server: s, minted: w}) {
			return
		}
	}
}

// collectedDidItsWork: a tombstone is dropped when all who serve its slot have it, and all that it beats.
func collectedDidItsWork(r *run, o *observation) error {
	c, gone := o.server.machine.Configuration(), o.minted
	for i := range c.Assignments {
		a := &c.Assignments[i]
		if a.Stage != view.Serving || !a.Slots.Has(gone.slot) {
			continue
		}
		s := r.servers[r.shadow.serverOf(a.Life)]
		if s == nil || s.life != a.Life || s.wiped() || r.dead(s.index) || r.shadow.newest.HasEnded(a.Life) || !r.keepsSlot(s, gone.slot) {
			continue
		}
		for _, dot := range r.shadow.byKey[r.keyIndex(gone.key)] {
			if c.Assignment(dot.Replica) == nil {
				continue // it has retired: see servingHoldsRetired
			}
			if w := r.shadow.lookup(dot); w.order.compare(gone.order) <= 0 && !r.shadow.lost(dot) &&
				!s.ledger.have.At(w.slot).Covers(dot) && !r.survives(s, w, dot) {
				return fmt.Errorf("%s drops the tombstone %s of %s, though %s may lack %s",
					r.names[o.server.index], gone.order.dot, gone.key, r.names[s.index], dot)
			}
		}
	}
	return nil
}

// blamedRightly: a node that begins a new life because its disk has lost something had a disk that lied.
func blamedRightly(r *run, o *observation) error {
	if slices.Contains(r.output.Probes, core.ProbeRollback) {
		return fmt.Errorf("%s says that its disk has lost what was durable, and gives up all that it holds; its disk has kept everything",
			r.names[o.server.index])
	}
	return nil
}

// writeIsLaterThanCollected: nobody who belongs to the store makes a write that a dropped tombstone would have beaten.
func writeIsLaterThanCollected(r *run, o *observation) error {
	if r.shadow.newest.HasEnded(o.server.life) {
		return nil // it does not know that it serves no more
	}
	if o.minted.order.clock == 0 {
		return nil // it was replaced in the same step, and nobody was told when it was made
	}
	for _, dot := range r.shadow.collected[r.keyIndex(o.minted.key)] {
		if gone := r.shadow.lookup(dot); gone != nil && o.minted.order.compare(gone.order) < 0 {
			return fmt.Errorf("%s writes %s as %s, dated before the deletion %s, whose tombstone has been dropped",
				r.names[o.server.index], o.minted.key, o.accepted.Dot, dot)
		}
	}
	return nil
}

// route is what is known of a forward.
type route struct {
	op      core.Op
	request uint64     // at the node that forwarded it
	gone    causal.Dot // the deletion that its answer "nothing" stands for
	listing *wire.Listing
	sent    netsim.Time
}

// standsFor notes which deletion an answer stands for that says "nothing": what the server that ran the request would say, had it
// kept the tombstone.
func (s *server) standsFor(response *core.Response) {
	r := s.run
	if shown(response.Status, response.Value) != wire.StatusNotFound || response.Dot != (causal.Dot{}) {
		return
	}
	if r.received != nil {
		if b, ok := r.received.Body.(*wire.Reply); ok && shown(b.Status, b.Value) == wire.StatusNotFound {
			if f := r.forwards[forward{s.life, b.Counter}]; f.request == uint64(response.ID) {
				s.say(response, f.gone)
				return
			}
		}
	}
	if gone := r.vanished(s, r.plan[response.ID-1].Key); gone != nil {
		s.say(response, gone.order.dot)
	}
}

func (s *server) say(response *core.Response, gone causal.Dot) {
	if w := s.run.shadow.lookup(gone); w != nil {
		response.Dot, response.Clock = gone, w.order.clock
		s.run.fates[response.ID-1].vanished = true
	}
}

// noteReply is standsFor for what a server answers another one.
func (s *server) noteReply(m *wire.Message, b *wire.Reply) {
	r := s.run
	if shown(b.Status, b.Value) != wire.StatusNotFound || b.Dot != (causal.Dot{}) {
		return
	}
	at := forward{m.To, b.Counter}
	f := r.forwards[at]
	if gone := r.vanished(s, r.plan[f.request-1].Key); gone != nil {
		f.gone = gone.order.dot
		r.forwards[at] = f
	}
}

// droppedAfterExpiry: what is left of a key that has expired is dropped when its time has come everywhere.
func droppedAfterExpiry(r *run, o *observation) error {
	if at := r.expires(o.minted); at > o.server.machine.Watermark().Clock {
		return fmt.Errorf("%s drops what is left of %s, which expires at %s; all others are known to have come to %s",
			r.names[o.server.index], o.minted.key, at, o.server.machine.Watermark().Clock)
	}
	return nil
}

// lacksDropped tells whether somebody asks for writes whose tombstones may be gone: all had said that they have these.
func lacksDropped(c *view.Configuration, pull *wire.Pull, vector causal.Vector) bool {
	return slices.ContainsFunc(vector, func(dot causal.Dot) bool {
		a := c.Assignment(dot.Replica)
		return a != nil && !a.Fixed && a.Slots.Intersects(&pull.Slots) && !pull.Have.Covers(dot)
	})
}

// copierKnowsWatermark: whoever gets a copy knows before up to where tombstones are missing there.
func copierKnowsWatermark(r *run, o *observation) error {
	if r.received == nil || r.scenario.Core.KeepTombstones {
		return nil
	}
	pull, ok := r.received.Body.(*wire.Pull)
	from, own := r.servers[r.shadow.serverOf(r.received.From)], o.server.machine.Watermark()
	if !ok || pull.Cursor != 0 || pull.Boot != 0 || from == nil || from.life != r.received.From || o.server.adopted == nil ||
		pull.Full && from.machine.Watermark().Clock >= own.Clock || !pull.Full && !lacksDropped(o.server.adopted, pull, own.Vector) {
		return nil
	}
	for i := range r.output.Sends {
		if _, copies := r.output.Sends[i].Message.Body.(*wire.State); copies && r.output.Sends[i].Message.To == from.life {
			return fmt.Errorf("%s copies from %s, which has dropped tombstones up to %s, and does not know that",
				r.names[from.index], r.names[o.server.index], own.Clock)
		}
	}
	return nil
}

// promisesAfterRestores: nobody promises to write nothing under old times while somebody restores a backup.
func promisesAfterRestores(r *run, o *observation) error {
	if r.scenario.Restores.Num == 0 || o.server.adopted == nil {
		return nil
	}
	for i := range r.output.Sends {
		if said, ok := r.output.Sends[i].Message.Body.(*wire.Holdings); !ok || said.Promise == 0 {
			continue
		}
		for _, s := range r.servers {
			if s != nil && o.server.adopted.MemberOf(s.life) >= 0 && s.machine.Figures().ToRestore != 0 {
				return fmt.Errorf("%s promises to write nothing under old times, and %s restores a backup", r.names[o.server.index], r.names[s.index])
			}
		}
	}
	return nil
}
