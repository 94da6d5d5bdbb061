package recovery

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"github.com/sequitur-kv/sequitur/core"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
)

// A gap hides a record if it may hold a later write of it. The disk then shows an older value or none, although the
// replica's state says that it has applied the lost write. So a hidden record is judged by the state before the gap.

// Latest is the sequence number after all writes of a Database.
const Latest uint64 = math.MaxUint64

// Gap is an unreadable part of a Database.
type Gap struct {
	File        string // "" for the write-ahead log
	From, End   string // the keys of its records are in [From, End)
	First, Last uint64 // the sequence numbers of their writes are in [First, Last]
}

// Contains reports whether the key of a record is in the range of g.
func (g Gap) Contains(key string) bool { return g.From <= key && key < g.End }

// IsInLog reports whether g is in the write-ahead log, so that it affects no earlier write.
func (g Gap) IsInLog() bool { return g.File == "" }

// History relates the records of a Database to its gaps.
type History interface {
	// KnownBefore returns a sequence number before which no write of a record is lost. That is Latest unless it is hidden.
	KnownBefore(key []byte) (seq uint64, err error)
	// ValueBefore returns the last readable value of a record that was written before seq, or nil.
	ValueBefore(key []byte, seq uint64) ([]byte, error)
	// ValueAfter returns the first value of a record in the write-ahead log after seq, or nil.
	ValueAfter(key []byte, seq uint64) ([]byte, error)
}

// malformedRecord is the file of the gap for a record that has a valid checksum, but cannot be decoded.
const malformedRecord = "a malformed record"

// fail records the first error of a lookup.
func (p *Plan) fail(r *replica, err error) {
	if err != nil {
		p.err = cmp.Or(p.err, fmt.Errorf("%s: %w", r.Path, err))
	}
}

func (r *replica) gapsAt(key string) (gaps []Gap) {
	for _, g := range r.Gaps {
		if g.Contains(key) {
			gaps = append(gaps, g)
		}
	}
	return gaps
}

// mayLackPendingWrites reports whether a gap may hold log entries or imports, which lie between these two records.
func (r *replica) mayLackPendingWrites() bool {
	from := string(core.ConfigurationRecordKey())
	end := string(core.IncarnationRecordKey())
	return slices.ContainsFunc(r.Gaps, func(g Gap) bool { return g.From < end && from < g.End })
}

func (p *Plan) knownBefore(r *replica, key []byte) uint64 {
	gaps := r.gapsAt(string(key))
	if len(gaps) == 0 {
		return Latest
	}
	if slices.ContainsFunc(gaps, func(g Gap) bool { return g.File == malformedRecord }) {
		return 0
	}
	seq, err := r.History.KnownBefore(key)
	p.fail(r, err)
	return seq
}

func (p *Plan) isHidden(r *replica, key []byte) bool { return p.knownBefore(r, key) != Latest }

// stateFor returns the latest state of r that its version of key, or the absence of one, is known to reflect. That is r
// itself unless the version is hidden.
func (p *Plan) stateFor(r *replica, key string) *replica {
	if len(r.Gaps) == 0 {
		return r
	}
	return p.stateBefore(r, p.knownBefore(r, core.VersionRecordKey(key)))
}

// stateBefore returns a replica without records, which has the state of r before a sequence number.
func (p *Plan) stateBefore(r *replica, seq uint64) *replica {
	if seq == Latest {
		return r
	}
	if earlier, ok := r.earlier[seq]; ok {
		return earlier
	}
	earlier := new(replica)
	r.earlier[seq] = earlier
	if seq == 0 {
		return earlier
	}
	for _, key := range [][]byte{core.ConfigurationRecordKey(), core.ReplicaStateRecordKey(), core.WatermarkRecordKey()} {
		value, err := r.History.ValueBefore(key, seq)
		p.fail(r, err)
		_, _ = earlier.addToState(core.Record{Key: key, Value: value}) // without the record, the state proves less
	}
	earlier.whole = r.whole.Intersect(&earlier.Complete)
	return earlier
}

// stateAfter returns a state of r that follows a gap, or else its last readable one.
func (p *Plan) stateAfter(r *replica, g Gap) *replica {
	if g.Last == Latest {
		return r
	}
	value, err := r.History.ValueAfter(core.ReplicaStateRecordKey(), g.Last)
	p.fail(r, err)
	later := new(replica)
	if _, err := later.addToState(core.Record{Key: core.ReplicaStateRecordKey(), Value: value}); err != nil {
		return r
	}
	return later
}

// inferHiddenState makes up for the hidden records that describe r, from its other records and the other disks.
func (p *Plan) inferHiddenState(r *replica) {
	r.hidesWatermark = p.isHidden(r, core.WatermarkRecordKey())
	r.hidesState = p.isHidden(r, core.ReplicaStateRecordKey())
	r.hidesAssignments = p.isHidden(r, core.ConfigurationRecordKey()) || p.isHidden(r, core.IncarnationRecordKey())
	if r.hidesWatermark {
		for _, other := range p.replicas {
			r.Watermark = max(r.Watermark, other.Watermark)
		}
	}
	if r.hidesState && !r.hidesAssignments {
		r.whole = r.slotsIn(r.Configuration, isServing)
	}
	if !r.hidesAssignments {
		return
	}
	r.held = r.held.Union(&r.Complete)
	r.held = r.held.Union(new(r.slotsIn(p.newest, isAny)))
	r.whole = r.Complete
	if r.held.IsEmpty() || r.hidesState {
		r.held = shard.All()
	}
	if r.hidesState { // it may since have deleted the keys of slots that have moved
		r.whole = r.whole.Intersect(new(r.slotsIn(p.newest, isServing)))
	}
}

func isServing(a *view.Assignment) bool { return a.Stage == view.Serving }

func isAny(*view.Assignment) bool { return true }

// skipStrangers omits the disks that have lost their configuration, and whose node the cluster does not know.
func (p *Plan) skipStrangers() {
	p.replicas = slices.DeleteFunc(p.replicas, func(r *replica) bool {
		switch {
		case r.Configuration != nil || r.readable == 0 || len(r.Gaps) == 0:
		case r.Incarnation == 0 || p.newest == nil:
			p.Report.warn("the cluster of %s is unreadable; its keys are included, so omit it if it belongs to another one", r.Path)
		case p.newest.MemberOf(r.Incarnation) < 0 && !p.newest.HasEnded(r.Incarnation):
			p.Report.warn("%s is left out, because its cluster is unreadable, and no other disk knows its node; recover it alone", r.Path)
			return true
		}
		return false
	})
}
