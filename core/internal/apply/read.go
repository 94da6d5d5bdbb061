package apply

import (
	"slices"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// A quorum read waits for the transactions that have locked its keys in order to write them, because these may have
// committed (SPEC §22).

// Read is the result of a read of several keys. The node encodes the entries if it has the memory for that.
type Read struct {
	Entries []wire.Entry // the keys that exist; nil if Bytes exceeds the limit of the query
	Bytes   int          // the size of these keys and their values
	Round   *Round       // nil unless this is the first round of a read that holds its keys
}

// Round is the state in which the first round of a read has found its keys.
type Round struct {
	reading hidden.Reading
	log     causal.ReplicaID
	applied causal.Coverage // the store's applied vectors
	expires hlc.Time        // when the first of the values expires, or zero
}

func (e *evaluation) runRead() {
	switch {
	case e.step == nil:
		e.readKey()
	case len(e.step.Keys) == 0:
		e.awaitRange()
	default:
		e.readKeys()
	}
}

// readKey runs a GET.
func (e *evaluation) readKey() {
	locked, _ := e.isLockedForRead(e.request.Key)
	if locked {
		e.out.Verdict = Locked
		return
	}
	v := e.read(e.request.Key)
	e.respondWithVersion(statusIfExists(v.exists(), wire.StatusFound), v.Version)
}

// readKeys reads several keys of this shard at one position of its log.
func (e *evaluation) readKeys() {
	query := &e.step.Query
	reading := hidden.Reading{Next: e.in.Next.Seq}
	for _, key := range e.step.Keys {
		locked, unsettled := e.isLockedForRead(key)
		switch {
		case locked && query.Hold == 0: // it could wait forever, since other keys may be locked in the meantime
			e.reject(wire.StatusBusy, KeyLocked)
			return
		case locked:
			e.out.Verdict = Locked
			return
		}
		reading.Unsettled = reading.Unsettled || unsettled
	}
	read, expires := e.readEntries(&reading)
	for _, key := range e.step.Keys {
		if !e.admitDependencies(key) {
			return
		}
	}
	switch first := e.request.FirstRound; {
	case query.Bytes == 0 && first != nil && e.isStillValid(first):
		reading = first.reading
	case query.Bytes > 0 && query.Hold != 0:
		read.Round = &Round{reading: reading, log: e.in.Next.Replica, applied: e.view.Store.Applied().Clone(), expires: expires}
	}
	e.out.Read = read
	e.respond(Reply{Status: wire.StatusAnswered, Have: reading.Encode(), Context: causal.Pack(e.context), Joined: true})
}

// readEntries reads the step's keys, and adds their versions to reading. expires is as in Round.
func (e *evaluation) readEntries(reading *hidden.Reading) (read *Read, expires hlc.Time) {
	read = &Read{}
	for _, key := range e.step.Keys {
		v := e.read(key)
		reading.Versions = appendVersionID(reading.Versions, v.Version)
		if v.Version == nil {
			reading.Collected = e.view.Watermark.Vector.Get(e.in.Next.Replica)
		}
		if !v.exists() {
			continue
		}
		at := v.Expires()
		if at != 0 && (expires == 0 || at < expires) {
			expires = at
		}
		read.Bytes += len(key) + v.ValueSize()
		if read.Bytes <= e.step.Query.Bytes {
			entry := wire.Entry{Key: []byte(key), Value: e.valueOf(v), Expires: at, Clock: e.revisionOf(v.Version)}
			read.Entries = append(read.Entries, entry)
		} else {
			read.Entries = nil
			e.forgetValues()
		}
	}
	return read, expires
}

// appendVersionID appends bytes that differ between any two versions of a key. v may be nil.
func appendVersionID(buf []byte, v *store.Version) []byte {
	if v == nil {
		return append(buf, 0)
	}
	buf = codec.AppendUint(buf, uint64(v.Dot.Replica))
	buf = codec.AppendUint(buf, v.Dot.Seq)
	buf = codec.AppendBool(buf, v.Deleted)
	if v.IsCounterOrSet() { // a merge can keep the dot
		buf = causal.AppendPacked(buf, v.Context)
	}
	return buf
}

// isStillValid reports whether the second round of a read may return first, although plain writes have changed its
// keys. No command has changed them, since this leader has held them in one term. The values of the other shards must
// not depend on those plain writes. No context names a deletion whose tombstone is gone, so the watermark stands in for
// these.
func (e *evaluation) isStillValid(first *Round) bool {
	next := e.in.Next
	isSameTerm := first.log == next.Replica && first.reading.Next/wire.IDsPerTerm == next.Seq/wire.IDsPerTerm
	hasExpired := first.expires != 0 && first.expires <= max(e.now, e.passed())
	if first.reading.Unsettled || !isSameTerm || hasExpired {
		return false
	}
	return !slices.ContainsFunc(e.step.Keys, func(key string) bool {
		slot := shard.SlotOf(key)
		had := first.applied.At(slot).Clone().Raise(next)
		_, missing := e.in.Configuration.Missing(slot, had, e.request.Context.Vector)
		_, collected := e.in.Configuration.Missing(slot, had, e.view.Watermark.Vector)
		return missing || collected
	})
}

// awaitRange waits for the transactions that had locked keys of a page's range when the request arrived. The store then
// has all writes to these keys that were committed at that time.
func (e *evaluation) awaitRange() {
	arrival := e.request.Arrival
	for key := range e.view.Store.KeysWithIntents(e.step.Query.Range(), e.request.ResumeAt) {
		for v := range e.view.Store.IntentsOn(key) {
			isLater := v.Dot.Replica == arrival.Replica && v.Dot.Seq >= arrival.Seq
			if !isLater && !e.isElsewhere(key) && locksForWrite(v) {
				e.out.Verdict = Locked
				e.out.Blocker = v
				return
			}
		}
	}
	e.out.After = AfterAll
	e.respond(Reply{Status: wire.StatusAnswered, Joined: true})
}
