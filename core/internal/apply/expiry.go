package apply

import (
	"math"
	"time"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// A command judges expiry at the lower bound on the present, and starts a time to live at the upper one, so that no
// uncertainty shortens a lease. The time to live of a plain write counts from its timestamp (SPEC §19, §22).

// PassedFor returns the time up to which keys have expired for a request with the given context.
func (t *Times) PassedFor(context *causal.Context) hlc.Time {
	return max(t.Passed, context.ReachedTime())
}

// passed returns the time up to which keys have expired for a reader of all that the request has read.
func (e *evaluation) passed() hlc.Time { return e.in.Times.PassedFor(&e.context) }

// start returns the time at which the request starts a time to live.
func (e *evaluation) start() hlc.Time {
	if e.isPlain() {
		return e.time
	}
	return max(e.now, e.in.Times.Start)
}

// expiryAfter returns the expiry time for a time to live that the request starts. Normally that counts from the
// timestamp. Otherwise the result is the end of a millisecond (see store.Metadata.Expires), and does not move with the
// commit of a transaction.
func (e *evaluation) expiryAfter(ttl uint32) hlc.Time {
	early := e.start().Millis() - e.time.Millis()
	if max(early, -early) <= e.in.Limits.ClockSlack {
		return afterSeconds(e.time, ttl)
	}
	return hlc.EndOf(afterSeconds(e.start(), ttl).Millis())
}

// expiryOf returns the expiry time that a change gives to a key whose present one is current. Zero means never.
func (e *evaluation) expiryOf(change *wire.Change, current hlc.Time) hlc.Time {
	keeps := change.KeepTTL || change.IsUpdate() && !change.Refresh
	switch {
	case keeps && current != 0:
		return current
	case change.TTL != 0:
		return e.expiryAfter(change.TTL)
	default:
		return 0
	}
}

// setExpiry makes v, which a change writes, expire at the given time.
func (e *evaluation) setExpiry(v *store.Version, change *wire.Change, at hlc.Time) {
	switch {
	case at == 0 || v.Deleted:
	case change.IsUpdate() || change.KeepsValueOrExpiry(): // a relative time would move with the commit of a transaction
		if at.EndsMillisecond() {
			at-- // it would mark an ordinary value
		}
		v.SetExpiry(e.time, at)
	case at != afterSeconds(e.time, change.TTL):
		v.SetExpiry(e.time, at)
	}
}

// observeExpiry records that the request has found a key expired whose expiry time is at. The reply to a command
// waits until every later leader will find that too.
func (e *evaluation) observeExpiry(at hlc.Time) {
	reached := min(at, e.passed()).Millis() // an earlier release may have expired the key too soon
	e.context.Reached = max(e.context.Reached, reached)
	e.out.Expired = append(e.out.Expired, Expiry{At: at, Reached: e.context.Reached})
	if e.isPlain() {
		e.time = max(e.time, at+1)
		return
	}
	e.out.After = AfterAll
	e.out.NeedsEntry = e.out.NeedsEntry || at.Millis() > e.view.Log.CommittedReached()
}

// extendRecord lengthens the time to live of v if it is an idempotency record and the timestamp may be too early. The
// record must also last for a window by the time of the coordinator, which decides how long to retry.
func (e *evaluation) extendRecord(v *store.Version) {
	if v.TTL == 0 || e.step == nil || !shard.IsSystemKey(v.Key) {
		return
	}
	early := max(e.start(), e.step.Attempt.Time).Millis() - e.time.Millis()
	if early > e.in.Limits.ClockSlack {
		v.TTL = uint32(min(int64(v.TTL)+(early+999)/1000, math.MaxUint32))
	}
}

// wouldDelayExpiries reports whether the command's timestamp is far ahead of both the present and an attempt of a
// transaction. The intents of that attempt may have times to live that would count from this timestamp.
func (e *evaluation) wouldDelayExpiries(a *hidden.Attempt) bool {
	return e.millisSince(max(e.start(), a.Time)) >= e.in.Limits.MaxClockSkew.Milliseconds()
}

func (e *evaluation) millisSince(t hlc.Time) int64 { return e.time.Millis() - t.Millis() }

func afterSeconds(t hlc.Time, seconds uint32) hlc.Time { return t + hlc.At(int64(seconds)*1000) }

// TTLOf returns the shortest time to live that lasts for d.
func TTLOf(d time.Duration) uint32 { return uint32((d + time.Second - 1) / time.Second) }

// ttlUntil returns the shortest time to live with which a write of the request lasts until deadline.
func (e *evaluation) ttlUntil(deadline int64) uint32 {
	seconds := (deadline - e.time.Millis() + 999) / 1000
	return uint32(min(max(1, seconds), math.MaxUint32))
}
