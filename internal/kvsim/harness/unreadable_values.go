package harness

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/netsim"
)

// Read faults justify no failure while one ready replica can deliver the value.

// unreadableValues records when, in a rolling restart, values last had no such replica.
type unreadableValues struct {
	at         map[string]netsim.Time // by key
	strandedAt netsim.Time            // one of them was also missing at a running replica

	onlyNewerAt map[string]netsim.Time // by key: such replicas had only a newer version, which a fetch does not accept
}

// WasUnreadableSince reports whether, at some point since the given time, no ready replica could read the value of key.
func (r *Run) WasUnreadableSince(key string, since netsim.Time) bool {
	at, ok := r.Rolling.unreadable.at[key]
	return ok && at >= since && r.Exempt(NoReadableCopy, since)
}

// WasStrandedSince reports whether, at some point since the given time, a replica lacked a write whose value no ready
// replica could read.
func (r *Run) WasStrandedSince(since netsim.Time) bool {
	at := r.Rolling.unreadable.strandedAt
	return at != 0 && at >= since && r.Exempt(NoReadableCopy, since)
}

// HadOnlyNewerCopySince reports whether, at some point since the given time, a replica could not read its version of key,
// and the ready replicas that could read the key all had a newer one.
func (r *Run) HadOnlyNewerCopySince(key string, since netsim.Time) bool {
	at, ok := r.Rolling.unreadable.onlyNewerAt[key]
	return ok && at >= since
}

// trackUnreadableValues must be called before each step.
func (s *Server) trackUnreadableValues() {
	r := s.Run
	hasReadFaults := s.hasStalledLoad() || s.MayAwaitSibling()
	if !r.Rolling.Orderly || !hasReadFaults || r.Known.Newest == nil {
		return
	}
	for v := range s.Machine.Versions {
		if v.IsCold() && s.failsToRead(v) {
			r.observeFailedRead(s, v)
		}
	}
}

// observeFailedRead records v, which s cannot read, unless another replica can deliver it.
func (r *Run) observeFailedRead(s *Server, v *store.Version) {
	isMissing, hasNewer := false, false
	slot := shard.SlotOf(v.Key)
	for _, other := range r.Servers {
		if other == nil || other == s || !r.World.Up(other.ID()) {
			continue
		}
		serves := HoldsSlotAtStage(r.Known.Newest, other.Life, slot, view.Serving)
		theirs := other.Machine.Lookup(v.Key)
		switch {
		case theirs == nil || theirs.Compare(v) < 0:
			isMissing = isMissing || serves || HoldsSlotAtStage(r.Known.Newest, other.Life, slot, view.Learning)
		case serves && r.IsReady(other) && !other.failsToRead(theirs):
			if theirs.Compare(v) == 0 {
				return
			}
			hasNewer = true
		}
	}
	if hasNewer {
		SetMapEntry(&r.Rolling.unreadable.onlyNewerAt, v.Key, r.World.Now())
		return
	}
	SetMapEntry(&r.Rolling.unreadable.at, v.Key, r.World.Now())
	if isMissing {
		r.Rolling.unreadable.strandedAt = r.World.Now()
	}
}

// failsToRead reports whether the disk withholds the value of v. A failed read counts for as long as a node may search
// for a value, because a request joins the search in progress, and fails with it.
func (s *Server) failsToRead(v *store.Version) bool {
	record := VersionKey(v.Key)
	at, hasFailed := s.readFailedAt[record]
	if hasFailed && s.Run.World.Now()-at <= 2*netsim.Time(s.Settings.SuspectAfter) {
		return true
	}
	return v.IsCold() && (s.hasStalledLoad() || s.hasDamage(record))
}

func (s *Server) hasStalledLoad() bool {
	return slices.ContainsFunc(s.loads, func(p pendingLoad) bool { return p.hasStalled })
}
