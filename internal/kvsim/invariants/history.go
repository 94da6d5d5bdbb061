package invariants

import (
	"io"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/checker"
	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// sessionHistory is the history of all sessions, in the checker's format.
type sessionHistory struct {
	operations []checker.Operation
	of         []int32      // plan index of each operation
	versions   []causal.Dot // version named by each operation
	sessions   []string
	expiries   []causal.Dot // writes whose expiry is in the history
}

// reset clears the history and starts one session per client.
func (h *sessionHistory) reset(clients int) {
	*h = sessionHistory{h.operations[:0], h.of[:0], h.versions[:0], h.sessions[:0], h.expiries[:0]}
	for i := range clients {
		h.beginSession(clientName(i))
	}
}

// beginSession adds a session, and returns its number.
func (h *sessionHistory) beginSession(name string) int {
	h.sessions = append(h.sessions, name)
	return len(h.sessions) - 1
}

func (h *sessionHistory) add(o checker.Operation, opIndex int32, version causal.Dot) {
	h.operations, h.of, h.versions = append(h.operations, o), append(h.of, opIndex), append(h.versions, version)
}

// recordInHistory adds an operation to the history.
func (r *run) recordInHistory(session int, opIndex int32, response *core.Response, outcome checker.Outcome) {
	plan, f := &r.plan[opIndex], &r.opStates[opIndex]
	o := checker.Operation{
		Session: session, Key: plan.Key, Value: plan.Value, Outcome: outcome,
		Invoked: int64(f.invoked), Returned: int64(f.returned), Node: r.names[f.target],
	}
	switch {
	case plan.Op == wire.OpGet || response != nil && (equivalentReadStatus(response.Status, response.Value) == wire.StatusNotFound || r.oracle.dotOf[opIndex] != response.Dot):
		o.Kind, o.Value = checker.Read, "" // deleting a missing key is a read
	case plan.Op == wire.OpPut:
		o.Kind = checker.Write
	default:
		o.Kind = checker.Delete
	}
	version := causal.Dot{}
	if response != nil && response.Dot != version {
		version = response.Dot
		o.Version = response.Dot.String()
		o.Stamp = stampOf(writeOrder{response.Clock, response.Dot})
		if equivalentReadStatus(response.Status, response.Value) == wire.StatusFound {
			o.Value = string(response.Value)
		}
		if r.isExpiredResponse(response) {
			r.recordExpiry(response.Dot)
			o.Version, o.Stamp = expiryVersionName(response.Dot), expiryStamp(writeOrder{response.Clock, response.Dot})
		}
	}
	r.history.add(o, opIndex, version)
}

// checkedHistory returns the part of the history to which the guarantees apply. It omits lost writes, reads of them
// and of revived keys, and ends at the crash that exposed a false sync. of holds the plan indexes of the remaining operations.
func (r *run) checkedHistory() (kept []checker.Operation, of []int32) {
	if !r.impact.diskLied && !r.oracle.hasLostWrites() && r.oracle.revived == nil {
		return r.history.operations, r.history.of
	}
	for i := range r.history.operations {
		version := r.history.versions[i]
		if r.history.operations[i].Outcome == checker.Indeterminate {
			version = r.oracle.dotOf[r.history.of[i]]
		}
		o := r.history.operations[i]
		if r.impact.diskLied && o.Returned >= int64(r.impact.diskLiedAt) { // the guarantees end at the crash that exposed a false sync
			if o.Invoked >= int64(r.impact.diskLiedAt) || o.Kind == checker.Read {
				continue
			}
			o.Outcome = checker.Indeterminate
		}
		if at := r.oracle.revived[o.Key]; at != 0 && o.Kind == checker.Read && o.Returned >= int64(at) {
			continue
		}
		if version == (causal.Dot{}) || !r.oracle.isOmittedFromHistory(version) {
			kept, of = append(kept, o), append(of, r.history.of[i])
		}
	}
	return kept, of
}

func stampOf(o writeOrder) checker.Stamp {
	return checker.Stamp{Clock: uint64(o.clock), Tie: 2 * uint64(o.dot.Replica)} // see expiryStamp
}

// completeHistory adds the imports to the history, and fills in the versions of writes whose clients never learned
// their dots.
func (r *run) completeHistory() {
	r.recordImports()
	for i := range r.history.operations {
		o := &r.history.operations[i]
		if o.Outcome != checker.Indeterminate {
			continue
		}
		if w := r.oracle.lookupWrite(r.oracle.dotOf[r.history.of[i]]); w != nil {
			o.Version, o.Stamp = w.order.dot.String(), stampOf(w.order)
		}
	}
}

// closeHistory adds the writes that are in flight at the end of the run, since they may have taken effect.
func (r *run) closeHistory() {
	for c := range pointersTo(r.clients) {
		if number := c.currentOperation(); number >= 0 && !r.isAudit(number) && r.plan[number].Op.Writes() {
			r.recordInHistory(c.session, number, nil, checker.Indeterminate)
		}
	}
	r.completeHistory()
}

// recordImports adds the imported writes to the history, each in a new session that has read nothing.
func (r *run) recordImports() {
	if r.backups.recorded == nil {
		return
	}
	for _, dots := range r.oracle.byKey {
		for _, dot := range dots {
			if w := r.oracle.lookupWrite(dot); w != nil && r.isImport(w.operation) && !r.backups.recorded[dot] {
				r.backups.recorded[dot] = true
				r.recordImport(dot, w)
			}
		}
	}
}

func (r *run) recordImport(dot causal.Dot, w *writeRecord) {
	plan := &r.plan[w.operation]
	o := checker.Operation{
		Session: len(r.history.sessions), Kind: checker.Write, Key: w.key, Value: plan.Value, Version: dot.String(),
		Stamp: stampOf(w.order), Outcome: checker.Acknowledged,
	}
	if plan.Value == "" {
		o.Kind = checker.Delete
	}
	r.history.beginSession("the backup of " + r.names[plan.Node])
	r.history.add(o, w.operation, dot)
}

// expiryVersionName returns the version name of the deletion that represents a write's expiry.
func expiryVersionName(dot causal.Dot) string { return dot.String() + " expired" }

// expiryStamp returns the stamp of the deletion that represents a write's expiry. It sorts after that write and before
// all later writes.
func expiryStamp(o writeOrder) checker.Stamp {
	stamp := stampOf(o)
	stamp.Tie++
	return stamp
}

// recordExpiry adds the expiry of a write to the history, as a new session that reads the write and then deletes the
// key.
func (r *run) recordExpiry(dot causal.Dot) {
	w := r.oracle.lookupWrite(dot)
	if w == nil || slices.Contains(r.history.expiries, dot) {
		return
	}
	r.history.expiries = append(r.history.expiries, dot)
	session := r.history.beginSession("the expiry of " + w.key)
	o := checker.Operation{
		Session: session, Kind: checker.Read, Key: w.key, Value: r.plan[w.operation].Value, Version: dot.String(),
		Stamp: stampOf(w.order), Outcome: checker.Acknowledged, Invoked: int64(r.world.Now()), Returned: int64(r.world.Now()),
	}
	gone := o
	gone.Kind, gone.Value, gone.Version, gone.Stamp = checker.Delete, "", expiryVersionName(dot), expiryStamp(w.order)
	r.history.add(o, w.operation, dot)
	r.history.add(gone, w.operation, dot)
}

// storedEntries returns a server's keys in sorted order, including the tombstones that it has collected.
func (r *run) storedEntries(s *server) []checker.Entry {
	var list []checker.Entry
	for _, key := range r.keys {
		if gone := r.droppedTombstone(s, key); gone != nil && s.machine.Lookup(key) == nil {
			list = append(list, r.deletionEntry(key, gone.order, r.expiryTime(gone) != 0))
		}
	}
	s.machine.Versions(func(v *store.Version) bool {
		if v.Deleted || s.hasJustExpired(v) {
			list = append(list, r.deletionEntry(v.Key, orderOf(v), v.TTL != 0))
			return true
		}
		list = append(list, checker.Entry{
			Key: v.Key, Version: v.Dot.String(), Value: string(v.Value), Stamp: stampOf(orderOf(v)),
		})
		return true
	})
	settled := r.settledSlotsOf(s)
	list = slices.DeleteFunc(list, func(e checker.Entry) bool { return !settled.Has(shard.SlotOf(e.Key)) })
	slices.SortFunc(list, func(a, b checker.Entry) int { return strings.Compare(a.Key, b.Key) })
	return list
}

// hasJustExpired reports whether the value v has expired, and s may not have had a round of background work since.
func (s *server) hasJustExpired(v *store.Version) bool {
	now := (netsim.DefaultEpoch + int64(s.run.world.Now())) / int64(netsim.Millisecond)
	return v.ExpiredBy(hlc.At(now)) && !v.ExpiredBy(hlc.At(now-s.settings.CopyPause.Milliseconds()))
}

// deletionEntry returns the entry for a key that was deleted or has expired.
func (r *run) deletionEntry(key string, o writeOrder, expired bool) checker.Entry {
	if !expired {
		return checker.Entry{Key: key, Version: o.dot.String(), Stamp: stampOf(o), Deleted: true}
	}
	r.recordExpiry(o.dot)
	return checker.Entry{Key: key, Version: expiryVersionName(o.dot), Stamp: expiryStamp(o), Deleted: true}
}

// finalContents returns the final contents of all shards, sorted by key.
func (r *run) finalContents() (final []checker.Final) {
	for dot, w := range r.oracle.allWrites {
		if w.collected && r.expiryTime(w) != 0 && r.oracle.isWriteLost(dot) {
			r.recordExpiry(dot) // no remaining server may have an entry for it
		}
	}
	seen := make([]bool, len(r.oracle.newest.Shards)+1)
	for i, s := range r.servers {
		id := s.machine.Shard()
		if !r.isMember(i) || id == 0 || seen[id] {
			continue
		}
		seen[id] = true
		for _, e := range r.storedEntries(s) {
			if gone := r.droppedTombstone(s, e.Key); e.Deleted && gone != nil && r.oracle.isOmittedFromHistory(gone.order.dot) {
				continue // no node has any earlier version either
			}
			if v := s.machine.Lookup(e.Key); !e.Deleted && slices.Contains(r.history.expiries, v.Dot) && r.expiresTooFarAhead(s, v.Expires()) {
				e = r.deletionEntry(e.Key, orderOf(v), true)
			}
			final = append(final, checker.Final{Key: e.Key, Version: e.Version, Stamp: e.Stamp})
		}
	}
	slices.SortFunc(final, func(a, b checker.Final) int { return strings.Compare(a.Key, b.Key) })
	return final
}

// registerAccesses returns the history as register accesses, for the linearizability check.
func (r *run) registerAccesses() (all []lab.Access) {
	for i := range r.history.operations {
		o := &r.history.operations[i]
		if o.Outcome == checker.Failed {
			continue
		}
		number := r.history.of[i]
		a := lab.Access{
			Key: o.Key, Value: o.Value, Write: o.Kind != checker.Read, Unknown: o.Outcome == checker.Indeterminate,
			Client: r.plan[number].Client, Operation: int(number) + 1, Node: o.Node,
			Invoked: netsim.Time(o.Invoked), Returned: netsim.Time(o.Returned),
		}
		if o.Kind == checker.Delete {
			a.Value = ""
		}
		if w := r.oracle.lookupWrite(r.history.versions[i]); o.Node == "" && o.Invoked == 0 && w != nil { // not a client request
			a.Invoked, a.Returned = w.made, w.made
		}
		if o.Node == "" && o.Invoked != 0 { // an expiry, which may have happened any time between its write and its observation
			if o.Kind == checker.Read {
				continue
			}
			a.Invoked = r.opStates[number].invoked
		}
		all = append(all, a)
	}
	return all
}

func (r *run) clientNames() []string {
	names := make([]string, len(r.clients))
	for i := range names {
		names[i] = clientName(i)
	}
	return names
}

// Visualize writes Porcupine's HTML visualization of a seed's history, annotated with the faults that had an effect.
func Visualize(w io.Writer, s lab.System, seed uint64) error {
	r := s.Runner().(*Runner)
	result := r.Run(seed)
	return lab.DrawRegisters(w, r.run.registerAccesses(), r.run.scenario.End, result.Faults, r.run.names)
}
