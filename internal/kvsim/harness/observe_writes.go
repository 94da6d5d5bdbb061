package harness

import (
	"fmt"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// observeWrite records a write that a step accepted. The content of a PUT, a DELETE or an import is taken from its
// request, so that the rules can compare the store with it. Any other write is known only from the machine.
func (r *Run) observeWrite(s *Server, a *core.AcceptedWrite) {
	w := &r.buffers.write
	when := AtNewWrite
	*w = Write{At: s.Position, Made: r.World.Now()}
	w.Call = r.CallOf(a.Request)
	w.Imported = r.importOfRequest(a.Life, a.Request)
	switch {
	case a.Made != nil:
		v := a.Made
		w.Key = strings.Clone(v.Key)
		w.Value = string(v.Value)
		w.Deleted = v.Deleted
		w.TTL = v.TTL
		w.notes = slices.Clone(v.Notes)
		w.Context = v.Context.Unpack()
		w.Order = OrderOf(v)
	case w.Call != nil:
		request := w.Call.Request
		w.Key = request.Key
		w.Value = string(request.Value)
		w.Deleted = request.Op == wire.OpDelete
		w.TTL = request.TTL
	case w.Imported != nil:
		w.Key = w.Imported.Key
		w.Value = string(w.Imported.Value)
		w.Deleted = w.Imported.Deleted
		w.TTL = w.Imported.TTL
	default:
		panic(fmt.Errorf("%s made the write %s for request %d, which no client sent", r.Names[s.Index], a.Dot, a.Request))
	}
	if a.Made == nil {
		r.completeFromVersion(w, s.Machine, a.Dot)
	}
	if shard.IsSystemKey(w.Key) {
		w.Imported = nil // the rules for imports concern the keys of clients
	}
	w.Slot = shard.SlotOf(w.Key)
	w.WasDestroyed = r.Known.Newest.HasEnded(s.Life) // a removed node that is cut off keeps accepting writes
	if w.Imported != nil {
		w.Order.Clock = w.Imported.Time
		when = AtImport
		w.outlives = slices.DeleteFunc(slices.Clone(r.Known.Collected[r.KeyIndex(w.Key)]), func(dot causal.Dot) bool {
			gone := r.Known.LookupWrite(dot)
			return gone == nil || gone.Context.Epoch >= r.Known.Newest.Epoch
		})
		r.Known.Clock = max(r.Known.Clock, w.Order.Clock.Millis()) // a clock of the earlier cluster has shown this time
		if r.resurrectsKey(s, w) && r.Known.Revived[w.Key] == 0 {
			SetMapEntry(&r.Known.Revived, w.Key, r.World.Now())
		}
	}
	switch l := r.Known.Log(a.Dot.Replica); {
	case !r.CheckRules(when, Observation{Server: s, Accepted: a, NewWrite: w}):
	case r.Known.CheckNextDot(a.Dot) != nil: // after a false sync; the harness keeps the first write with that dot
	case l != nil:
		l.propose(w)
	default:
		r.recordEffect(s, w)
	}
}

// recordEffect records a write that the server s is the first to apply.
func (r *Run) recordEffect(s *Server, w *Write) {
	r.CheckRules(AtEffect.OnlyIf(w.Imported == nil), Observation{Server: s, NewWrite: w})
	if w.Call != nil {
		w.Call.Write = w.Order.Dot
	}
	r.Known.addWrite(w.Order.Dot, *w, r.KeyIndex(w.Key))
}

// completeFromVersion sets the fields of w, a write of this step, that its request does not determine.
func (r *Run) completeFromVersion(w *Write, m *core.Machine, dot causal.Dot) {
	v := r.findNewVersion(m, dot, w.Key)
	if v == nil {
		_, clock := r.responseAboutWrite(dot)
		w.Order = WriteOrder{clock, dot}
		return
	}
	w.Context = v.Context.Unpack()
	w.Order = OrderOf(v)
	if w.TTL != 0 && r.Known.Log(dot.Replica) != nil && v.Metadata().Expires != 0 { // it does not count from the timestamp
		w.notes = slices.Clone(v.Notes)
	}
}

// findNewVersion returns the version of a write made in this step, or nil. The version is in the local store or in a log
// entry. If it was overwritten in the same step, it may be in the messages or disk records.
func (r *Run) findNewVersion(m *core.Machine, dot causal.Dot, key string) *store.Version {
	if v := m.Lookup(key); v != nil && v.Dot == dot {
		return v
	}
	var made []store.Version
	for _, batch := range SentBodies[*wire.Batch](r) {
		made = append(made, batch.Writes...)
	}
	for _, record := range r.Output.Records {
		if record.Key[0] == RecordVersion && len(record.Value) > 0 {
			reader := codec.NewReader(record.Value)
			made = append(made, store.ReadVersion(&reader))
		}
	}
	for _, record := range r.buffers.logRecords {
		if record.entry != nil {
			made = append(made, record.entry.Versions...)
		}
	}
	if at := slices.IndexFunc(made, func(v store.Version) bool { return v.Dot == dot }); at >= 0 {
		return &made[at]
	}
	return nil
}

// responseAboutWrite returns the status and timestamp that the current step sends to a client or peer about a write, or
// zeros if there is no response yet.
func (r *Run) responseAboutWrite(dot causal.Dot) (wire.Status, hlc.Time) {
	for response := range PointersTo(r.Output.Replies) {
		if response.Dot == dot {
			return response.Status, response.Clock
		}
	}
	for _, reply := range SentBodies[*wire.Reply](r) {
		if reply.Dot == dot {
			return reply.Status, reply.Clock
		}
	}
	return 0, 0
}

// observeCollectedTombstones records the tombstones that a step collected.
func (r *Run) observeCollectedTombstones(s *Server, dropped []core.CollectedTombstone) {
	for i := range dropped {
		dot := dropped[i].Dot
		w := r.Known.LookupWrite(dot)
		if w == nil {
			continue // lost to a false sync
		}
		w.destroyed = false // it survived in an in-flight message
		w.Collected, w.collectedAt = true, r.World.Now()
		key := r.KeyIndex(w.Key)
		if key < 0 {
			continue
		}
		r.Known.Collected[key] = append(r.Known.Collected[key], dot)
		if !r.CheckRules(AtCollect, Observation{Server: s, NewWrite: w}) {
			return
		}
	}
}
