package invariants

import (
	"io"
	"slices"
	"strings"

	"github.com/sequitur-kv/sequitur/checker"
	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
	"github.com/sequitur-kv/sequitur/internal/kvsim/harness"
	"github.com/sequitur-kv/sequitur/netsim"
	"github.com/sequitur-kv/sequitur/netsim/lab"
)

// sessionHistory is the history of all sessions, in the checker's format.
type sessionHistory struct {
	operations []checker.Operation
	of         []int32      // plan index of each operation, or -1 for an import
	versions   []causal.Dot // version named by each operation
	sessions   []string
	expiries   []causal.Dot        // writes whose expiry is in the history
	imports    map[causal.Dot]bool // the imported writes that are in the history
}

// reset clears the history and starts one session per client.
func (h *sessionHistory) reset(clients int) {
	*h = sessionHistory{h.operations[:0], h.of[:0], h.versions[:0], h.sessions[:0], h.expiries[:0], nil}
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
		Invoked: int64(f.Invoked), Returned: int64(f.Returned), Node: r.Names[f.Target],
	}
	switch {
	case plan.Op == wire.OpGet || response != nil && (harness.EquivalentReadStatus(response.Status, response.Value) == wire.StatusNotFound || r.opStates[opIndex].Write != response.Dot):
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
		o.Stamp = stampOf(harness.WriteOrder{Clock: response.Clock, Dot: response.Dot})
		if harness.EquivalentReadStatus(response.Status, response.Value) == wire.StatusFound {
			o.Value = string(response.Value)
		}
		if r.IsExpiredResponse(response) {
			r.recordExpiry(response.Dot)
			o.Version, o.Stamp = expiryVersionName(response.Dot), expiryStamp(harness.WriteOrder{Clock: response.Clock, Dot: response.Dot})
		}
	}
	r.history.add(o, opIndex, version)
}

// checkedHistory returns the part of the history to which the guarantees apply. It omits lost writes, reads of them and
// of revived keys, and ends at the crash that exposed a false sync. of holds the plan indexes of the remaining
// operations.
func (r *run) checkedHistory() (kept []checker.Operation, of []int32) {
	if !r.Impact.DiskLied && !r.Known.HasLostWrites() && r.Known.Revived == nil {
		return r.history.operations, r.history.of
	}
	for i := range r.history.operations {
		version := r.history.versions[i]
		if r.history.operations[i].Outcome == checker.Indeterminate {
			version = r.writeInHistory(r.history.of[i]).Dot
		}
		o := r.history.operations[i]
		if r.Impact.DiskLied && o.Returned >= int64(r.Impact.DiskLiedAt) { // the guarantees end at the crash that exposed a false sync
			if o.Invoked >= int64(r.Impact.DiskLiedAt) || o.Kind == checker.Read {
				continue
			}
			o.Outcome = checker.Indeterminate
		}
		if at := r.Known.Revived[o.Key]; at != 0 && o.Kind == checker.Read && o.Returned >= int64(at) {
			continue
		}
		if version == (causal.Dot{}) || !r.Known.IsOmittedFromHistory(version) {
			kept, of = append(kept, o), append(of, r.history.of[i])
		}
	}
	return kept, of
}

func stampOf(o harness.WriteOrder) checker.Stamp {
	return checker.Stamp{Clock: uint64(o.Clock), Tie: 2 * uint64(o.Dot.Replica)} // see expiryStamp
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
		if order := r.writeInHistory(r.history.of[i]); order.Dot != (causal.Dot{}) {
			o.Version, o.Stamp = order.Dot.String(), stampOf(order)
		}
	}
}

// writeInHistory returns the write that an operation has made, or zero. A write that a false sync has undone counts if
// a client may have read it, because the history ends before its loss.
func (r *run) writeInHistory(opIndex int32) harness.WriteOrder {
	state := &r.opStates[opIndex]
	if state.Undone != (harness.WriteOrder{}) {
		return state.Undone
	}
	if w := r.Known.LookupWrite(state.Write); w != nil {
		return w.Order
	}
	return harness.WriteOrder{}
}

// closeHistory adds the writes that are in flight at the end of the run, since they may have taken effect.
func (r *run) closeHistory() {
	for c := range harness.PointersTo(r.clients) {
		if number := c.currentOperation(); number >= 0 && !r.isAudit(number) && r.plan[number].Op.Writes() {
			r.recordInHistory(c.session, number, nil, checker.Indeterminate)
		}
	}
	r.completeHistory()
}

// recordImports adds the imported writes to the history, each in a new session that has read nothing.
func (r *run) recordImports() {
	for _, dots := range r.Known.ByKey {
		for _, dot := range dots {
			if w := r.Known.LookupWrite(dot); w != nil && w.Imported != nil && !r.history.imports[dot] {
				harness.SetMapEntry(&r.history.imports, dot, true)
				r.recordImport(dot, w)
			}
		}
	}
}

func (r *run) recordImport(dot causal.Dot, w *harness.Write) {
	o := checker.Operation{
		Session: len(r.history.sessions), Kind: checker.Write, Key: w.Key, Value: w.Value, Version: dot.String(),
		Stamp: stampOf(w.Order), Outcome: checker.Acknowledged,
	}
	if w.Deleted {
		o.Kind = checker.Delete
	}
	r.history.beginSession("the backup of " + r.Names[w.Imported.Server])
	r.history.add(o, indexOfCall(w.Call), dot)
}

// expiryVersionName returns the version name of the deletion that represents a write's expiry.
func expiryVersionName(dot causal.Dot) string { return dot.String() + " expired" }

// expiryStamp returns the stamp of the deletion that represents a write's expiry. It sorts after that write and before
// all later writes.
func expiryStamp(o harness.WriteOrder) checker.Stamp {
	stamp := stampOf(o)
	stamp.Tie++
	return stamp
}

// recordExpiry adds the expiry of a write to the history, as a new session that reads the write and then deletes the
// key.
func (r *run) recordExpiry(dot causal.Dot) {
	w := r.Known.LookupWrite(dot)
	if w == nil || slices.Contains(r.history.expiries, dot) {
		return
	}
	r.history.expiries = append(r.history.expiries, dot)
	session := r.history.beginSession("the expiry of " + w.Key)
	o := checker.Operation{
		Session: session, Kind: checker.Read, Key: w.Key, Value: w.Value, Version: dot.String(),
		Stamp: stampOf(w.Order), Outcome: checker.Acknowledged, Invoked: int64(r.World.Now()), Returned: int64(r.World.Now()),
	}
	gone := o
	gone.Kind, gone.Value, gone.Version, gone.Stamp = checker.Delete, "", expiryVersionName(dot), expiryStamp(w.Order)
	r.history.add(o, indexOfCall(w.Call), dot)
	r.history.add(gone, indexOfCall(w.Call), dot)
}

// storedEntries returns a server's keys in sorted order, including the tombstones that it has collected.
func (r *run) storedEntries(s *harness.Server) []checker.Entry {
	var list []checker.Entry
	for _, key := range r.Keys {
		if gone := r.DroppedTombstone(s, key); gone != nil && s.Machine.Lookup(key) == nil {
			list = append(list, r.deletionEntry(key, gone.Order, gone.Expires() != 0))
		}
	}
	s.Machine.Versions(func(v *store.Version) bool {
		if v.Deleted || hasJustExpired(s, v) {
			list = append(list, r.deletionEntry(v.Key, harness.OrderOf(v), v.TTL != 0))
			return true
		}
		list = append(list, checker.Entry{
			Key: v.Key, Version: v.Dot.String(), Value: string(s.WithValue(v).Value), Stamp: stampOf(harness.OrderOf(v)),
		})
		return true
	})
	slices.SortFunc(list, func(a, b checker.Entry) int { return strings.Compare(a.Key, b.Key) })
	return list
}

// hasJustExpired reports whether the value v has expired, and s may not have had a round of background work since.
func hasJustExpired(s *harness.Server, v *store.Version) bool {
	now := (netsim.DefaultEpoch + int64(s.Run.World.Now())) / int64(netsim.Millisecond)
	return v.ExpiredBy(hlc.At(now)) && !v.ExpiredBy(hlc.At(now-s.Settings.CopyPause.Milliseconds()))
}

// deletionEntry returns the entry for a key that was deleted or has expired.
func (r *run) deletionEntry(key string, o harness.WriteOrder, expired bool) checker.Entry {
	if !expired {
		return checker.Entry{Key: key, Version: o.Dot.String(), Stamp: stampOf(o), Deleted: true}
	}
	r.recordExpiry(o.Dot)
	return checker.Entry{Key: key, Version: expiryVersionName(o.Dot), Stamp: expiryStamp(o), Deleted: true}
}

// finalContents returns the final contents of all shards, sorted by key.
func (r *run) finalContents() (final []checker.Final) {
	for dot, w := range r.Known.AllWrites {
		if w.Collected && w.Expires() != 0 && r.Known.IsWriteLost(dot) {
			r.recordExpiry(dot) // no remaining server may have an entry for it
		}
	}
	seen := make([]bool, len(r.Known.Newest.Shards)+1)
	for i, s := range r.Servers {
		id := s.Machine.Shard()
		if !r.IsMember(i) || id == 0 || seen[id] {
			continue
		}
		seen[id] = true
		for _, e := range r.storedEntries(s) {
			if gone := r.DroppedTombstone(s, e.Key); e.Deleted && gone != nil && r.Known.IsOmittedFromHistory(gone.Order.Dot) {
				continue // no node has any earlier version either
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
			Operation: int(number) + 1, Node: o.Node,
			Invoked: netsim.Time(o.Invoked), Returned: netsim.Time(o.Returned),
		}
		if number >= 0 {
			a.Client = r.plan[number].Client
		}
		if o.Kind == checker.Delete {
			a.Value = ""
		}
		if w := r.Known.LookupWrite(r.history.versions[i]); o.Node == "" && o.Invoked == 0 && w != nil { // not a client request
			a.Invoked, a.Returned = w.Made, w.Made
		}
		if o.Node == "" && o.Invoked != 0 { // an expiry, which may have happened any time between its write and its observation
			if o.Kind == checker.Read {
				continue
			}
			if a.Invoked = 0; number >= 0 {
				a.Invoked = r.opStates[number].Invoked
			}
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
	return lab.DrawRegisters(w, r.run.registerAccesses(), r.run.scenario.End, result.Faults, r.run.Names)
}
