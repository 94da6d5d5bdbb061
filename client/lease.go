package client

import (
	"context"
	"encoding/json"
	"errors"
	"math/rand/v2"
	"sync/atomic"
	"time"
)

// The causes for which the context of a lease ends, beside that of its parent.
var (
	ErrLeaseLost     = errors.New("client: the lease has expired, or could not be renewed in time")
	ErrLeaseReleased = errors.New("client: the lease is released")
)

// Lease is a key that has one holder at a time. The client renews it in the background, until Release, the end of the context that it
// was acquired with, or Store.Close. A lease that is not renewed expires. Any goroutine may call its methods.
//
// A holder that is paused may still believe in a lease that has expired. So give Holding to its writes, and Number to other systems.
type Lease struct {
	store    *Store
	key      string
	value    json.RawMessage
	number   int64
	ttl      time.Duration
	ctx      context.Context
	cancel   context.CancelCauseFunc
	released atomic.Bool // the store has said so
}

// TryAcquire takes a lease, or fails with NotMet if the key exists. The holder is any value that tells others who has the lease. The
// lease outlasts a holder that dies by up to ttl, which is rounded up to seconds. The store takes some seconds to replace a node that
// fails, so a ttl below 10 s may not outlast that.
//
// The parts are written together with the lease: with Check(job, IfExists()) the lease is taken only if the job is still there.
func (s *Store) TryAcquire(ctx context.Context, key string, holder any, ttl time.Duration, parts ...Part) (*Lease, error) {
	take := change{key: key}.with([]Option{TTL(ttl)})
	take.Holder = take.encode(json.Marshal, holder)
	w := newWrite(append([]Part{take}, parts...))
	if w.rejectCallerID("a lease"); ttl <= 0 {
		w.reject(key, "a lease needs a time to live")
	}
	begin := time.Now() // the store counts from a later moment
	a, err := s.write(ctx, w)
	if err != nil {
		return nil, err
	}
	var taken struct{ Number int64 }
	if err := decode(key, a.Value, &taken); err != nil {
		return nil, err
	}
	l := &Lease{store: s, key: key, value: a.Value, number: taken.Number, ttl: (ttl + time.Second - 1).Truncate(time.Second)}
	l.ctx, l.cancel = context.WithCancelCause(context.WithValue(ctx, l, true))
	if time.Since(begin) > l.ttl/2 { // the answer was late, and little or nothing is left of the time
		begin = l.renew(begin)
	}
	if time.Since(begin) >= l.ttl {
		l.cancel(ErrLeaseLost)
	}
	go l.keepAlive(begin)
	return l, nil
}

// Acquire is TryAcquire that waits while another one has the lease, or the store is unavailable, until the context ends.
func (s *Store) Acquire(ctx context.Context, key string, holder any, ttl time.Duration, parts ...Part) (*Lease, error) {
	for {
		l, err := s.TryAcquire(ctx, key, holder, ttl, parts...)
		failed, _ := unmetKey(err)
		again := errors.Is(err, NotMet) && failed == key || errors.Is(err, Unavailable) ||
			errors.Is(err, Unknown) && len(parts) == 0 // a lease that nobody knows of expires
		if !again || ctx.Err() != nil {
			return l, err
		}
		for pause, held := minBackoff, true; held; pause = min(2*pause, maxBackoff/2) {
			sleep(ctx, pause/2+rand.N(pause/2))
			held, _ = s.Get(WithSession(ctx), key, nil) // a read is cheap; its failure is left to the next attempt
		}
	}
}

// keepAlive renews the lease after each third of its time, which counts from since.
func (l *Lease) keepAlive(since time.Time) {
	defer context.AfterFunc(l.store.ctx, func() { l.cancel(ErrLeaseLost) })()
	expiry := time.AfterFunc(time.Until(since.Add(l.ttl)), func() { l.cancel(ErrLeaseLost) })
	defer expiry.Stop()
	for sleep(l.ctx, max(time.Until(since.Add(l.ttl/3)), minBackoff)) {
		since = l.renew(since)
		expiry.Reset(time.Until(since.Add(l.ttl)))
	}
}

// renew tries to renew the lease, and returns the moment from which its time counts afterwards. It leaves time for another try, since
// a node that is cut off holds a write for long. Its session is new: it must not wait for what the holder has seen.
func (l *Lease) renew(since time.Time) time.Time {
	ctx, cancel := context.WithTimeout(WithSession(l.ctx), max(l.ttl/4, time.Second))
	defer cancel()
	begin := time.Now()
	switch err := l.store.Put(ctx, l.key, l.value, TTL(l.ttl), IfMatch(tagOf(l.value))); {
	case err == nil:
		return begin
	case errors.Is(err, NotMet):
		l.cancel(ErrLeaseLost)
	}
	return since
}

// Context ends with the lease, and no later than the store lets it expire, unless a node's clock jumps ahead. context.Cause tells why.
// It has the values of the context that the lease was acquired with, such as the session.
func (l *Lease) Context() context.Context { return l.ctx }

// Number is greater than the number of each earlier holder of the key.
func (l *Lease) Number() int64 { return l.number }

// Holding has a write made only while the store has the lease. Else the error is NotMet, with the key of the lease.
//
// Do not make that write with the lease's Context if you need its answer: the context may end while the write is under way.
func Holding(l *Lease) Option {
	return Option{applyWrite: change{key: l.key, lease: l}.addTo}
}

// Release ends the lease's Context, and gives the lease up. The parts are written together with that, and only if the store still has
// the lease: so a job ends with its lease. Else the error is NotMet, with the key of the lease. If a part fails, the lease is given up
// all the same.
//
// After a Release, another one without parts does nothing, so it can be deferred.
func (l *Lease) Release(ctx context.Context, parts ...Part) error {
	if len(parts) == 0 && l.released.Load() {
		return nil
	}
	if ctx.Value(l) != nil { // it is about to end with the lease
		deadline, limited := ctx.Deadline()
		if ctx = context.WithoutCancel(ctx); limited {
			var cancel context.CancelFunc
			ctx, cancel = context.WithDeadline(ctx, deadline)
			defer cancel()
		}
	}
	l.cancel(ErrLeaseReleased)
	_, err := l.store.write(ctx, newWrite(append([]Part{change{key: l.key, Delete: true, lease: l}}, parts...)))
	failed, unmet := unmetKey(err)
	switch {
	case err == nil, failed == l.key:
		l.released.Store(true)
	case len(parts) > 0 && (unmet || errors.Is(err, Invalid) || errors.Is(err, Denied)):
		_ = l.Release(ctx) // else the lease expires
	}
	return err
}
