package core

import (
	"time"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/internal/apply"
	"github.com/sequitur-kv/sequitur/core/store"
)

// A key with a time to live expires at each replica when the time there reaches the expiry time of its version. Expiry
// needs no messages (§19).

// keyExpirer turns expired keys into tombstones.
type keyExpirer struct {
	*replicaState
	collector *tombstoneCollector
	expiry    *expiryClock
}

// lookupWithExpiry returns the version of the call's key, as a tombstone if it has expired, and the position at which
// that is durable.
func (e *keyExpirer) lookupWithExpiry(c *call) (*store.Version, Position) {
	return e.lookupWithExpiryInto(c, new(store.Version)) // inlined, so the Version is on the caller's stack
}

func (e *keyExpirer) lookupWithExpiryInto(c *call, into *store.Version) (*store.Version, Position) {
	v, position := e.store.LookupInto(c.key, into)
	if c.hold != nil {
		stored, _ := e.store.Lookup(c.key) // a second lookup, so that into does not escape to the heap
		v = apply.WithCommitted(c.hold.committed, c.key, stored)
		position = uint64(e.latestPosition())
	}
	if v == nil || v.TTL == 0 || !v.Deleted && !v.ExpiredBy(e.expiry.nowFor(&c.context)) {
		return v, Position(position)
	}
	after := e.expiry.reveal(v.Expires(), &c.context)
	if v.Deleted {
		return v, Position(position)
	}
	return v.ExpiryTombstone(), after
}

// hasExpiredKeys reports whether expireKeyBatch may have work.
func (e *keyExpirer) hasExpiredKeys() bool {
	due := e.store.NextExpiryTime()
	return due != 0 && due <= e.expiry.now() && !e.readOnly && e.configuration != nil
}

// expireKeyBatch removes a bounded number of expired values.
func (e *keyExpirer) expireKeyBatch() {
	if !e.hasExpiredKeys() || !e.pacer.startBatch() {
		return
	}
	last := hlc.Time(0)
	e.store.Expire(e.expiry.now(), e.config.Limits.Expired, uint64(e.position+1), func(v *store.Version) {
		last = max(last, v.Expires())
		e.collector.noteTombstone(v)
		if kept, _ := e.store.Lookup(v.Key); kept != nil {
			e.persistVersion(v)
		} else { // an idempotency record, which leaves no tombstone
			e.addRecord(recordVersion, []byte(v.Key), nil)
		}
	})
	if last != 0 {
		e.probe(ProbeExpired)
		e.expiry.reveal(last, new(causal.Context))
	}
}

// nextExpiryTime returns when the next key expires. If that is not known, it returns the time of the next heartbeat.
func (e *keyExpirer) nextExpiryTime() time.Duration {
	due := e.store.NextExpiryTime()
	if due == 0 || e.readOnly {
		return e.nextHeartbeat
	}
	left := due.Millis() + 1 - e.expiry.clocks.agreedMillis()
	if left <= 0 { // the pacer has postponed the batch
		return e.nextHeartbeat
	}
	return e.mono + time.Duration(min(left, 1000))*time.Millisecond
}
