package client

import (
	"context"
	"encoding/json"
	"errors"
	"sync/atomic"
	"time"

	"github.com/sequitur-kv/sequitur/client/internal/policy"
)

// Errors that context.Cause returns for the context of a [Lease] that has ended. If the parent context ends first,
// the cause is that of the parent.
var (
	ErrLeaseLost     = errors.New("client: the lease expired or could not be renewed in time")
	ErrLeaseReleased = errors.New("client: the lease was released")
)

// Lease is a distributed lock with a time to live, stored as a key. The client renews it in the background until
// [Lease.Release] or [Store.Close] is called, or the context that it was acquired with ends. A lease that is not
// renewed expires. Its methods are safe for concurrent use.
//
// A paused process may resume without having noticed that its lease has expired. To be safe, pass [Holding] to its
// writes, and pass the fencing token [Lease.FencingToken] to other systems.
type Lease struct {
	store    *Store
	key      string
	value    json.RawMessage
	number   int64
	ttl      time.Duration
	ctx      context.Context
	cancel   context.CancelCauseFunc
	released atomic.Bool // the cluster has confirmed that the lease is no longer held
}

// TryAcquire acquires the lease stored at key, or fails with [NotMet] if the key exists. holder is any JSON value
// that identifies the holder to other clients.
//
// If the holder crashes, the lease expires within ttl, which is rounded up to whole seconds. The cluster needs a few
// seconds to fail over, so a lease with a ttl below 10 s may be lost when a node fails.
//
// Any changes in parts are applied in the same transaction that acquires the lease. For example, with Check(job,
// IfExists()) the lease is acquired only if the job still exists.
//
// If TryAcquire fails with [Unknown], for example because ctx has ended, the client releases in the background any
// lease that it may have acquired. The changes in parts are not undone.
func (s *Store) TryAcquire(ctx context.Context, key string, holder any, ttl time.Duration, parts ...Part) (*Lease, error) {
	begin := time.Now() // the cluster starts the ttl later, so this is conservative
	w := newAcquisition(key, holder, ttl, parts)
	a, err := s.sendWrite(ctx, w)
	if err != nil {
		if w.unresolvedID != "" {
			s.goBackground(func() { s.releaseAbandoned(w, ttl) })
		}
		return nil, err
	}
	var taken struct{ Number int64 }
	if err := decodeValue(key, a.Value, &taken); err != nil {
		return nil, err
	}
	l := &Lease{store: s, key: key, value: a.Value, number: taken.Number, ttl: (ttl + time.Second - 1).Truncate(time.Second)}
	l.ctx, l.cancel = context.WithCancelCause(context.WithValue(ctx, l, true))
	if time.Since(begin) > l.ttl/2 { // the response was slow, and little or none of the ttl remains
		begin = l.renew(begin)
	}
	if time.Since(begin) >= l.ttl {
		l.cancel(ErrLeaseLost)
	}
	go l.keepAlive(begin)
	return l, nil
}

// newAcquisition returns the write that acquires a lease and applies parts.
func newAcquisition(key string, holder any, ttl time.Duration, parts []Part) *writeBuilder {
	take := keyChange{key: key}.withOptions([]Option{TTL(ttl)})
	take.Holder = take.encodeOrRecordError(marshalLossless, holder)
	w := newWrite(append([]Part{take}, parts...))
	w.rejectCallerIdempotencyKey("acquiring a lease")
	return w
}

// keepAlive renews the lease whenever a third of its ttl has elapsed, until the lease ends. since is the time at which
// the current ttl started.
func (l *Lease) keepAlive(since time.Time) {
	defer context.AfterFunc(l.store.ctx, func() { l.cancel(ErrLeaseLost) })()
	expiry := time.AfterFunc(time.Until(since.Add(l.ttl)), func() { l.cancel(ErrLeaseLost) })
	defer expiry.Stop()
	for sleepContext(l.ctx, max(time.Until(since.Add(l.ttl/3)), policy.MinBackoff)) {
		since = l.renew(since)
		expiry.Reset(time.Until(since.Add(l.ttl)))
	}
}

// renew makes one attempt to renew the lease. It returns the time at which the new time to live started, or the
// previous start time (since) if the attempt failed. The attempt times out early enough to leave time for another,
// because a partitioned node can block a write for a long time.
func (l *Lease) renew(since time.Time) time.Time {
	ctx, cancel := context.WithTimeout(withLeaseSession(l.ctx), max(l.ttl/4, time.Second))
	defer cancel()
	begin := time.Now()
	switch err := l.store.Put(ctx, l.key, l.value, TTL(l.ttl), IfMatch(etagOf(l.value))); {
	case err == nil:
		return begin
	case errors.Is(err, NotMet):
		l.cancel(ErrLeaseLost)
	}
	return since
}

// withLeaseSession returns ctx with a new session, whose calls do not wait for the caller's causal dependencies or for
// queued calls.
func withLeaseSession(ctx context.Context) context.Context {
	return context.WithValue(ctx, sessionContextKey{}, &session{skipsQueue: true})
}

// Context returns a context that is canceled when the lease ends. That happens no later than the lease expires in the
// cluster, unless a node's clock is wrong or this machine is suspended. context.Cause returns the reason, such as
// [ErrLeaseLost] or [ErrLeaseReleased]. The context carries the values of the one that the lease was acquired with,
// including its session.
func (l *Lease) Context() context.Context { return l.ctx }

// FencingToken returns the fencing token of the lease, which is greater than that of every earlier holder of the key.
func (l *Lease) FencingToken() int64 { return l.number }

// Holding makes a write conditional on the caller still holding the lease l. If it does not, the write fails with
// [NotMet], and the error's Key is the key of the lease.
//
// If you need to know the outcome of the write, do not use [Lease.Context] for it: that context may be canceled while
// the write is in flight.
func Holding(l *Lease) Option {
	return Option{applyWrite: keyChange{key: l.key, lease: l}.addToWrite}
}

// Release cancels the lease's context and releases the lease.
//
// Any changes in parts are applied in the same transaction, and only if the lease is still held, so a job can be
// completed atomically with the release. If the lease is no longer held, Release fails with [NotMet], and the error's
// Key is the key of the lease. If a part fails, the lease is released anyway.
//
// Once the lease is released, a further call without parts does nothing, so Release can be deferred.
func (l *Lease) Release(ctx context.Context, parts ...Part) error {
	if len(parts) == 0 && l.released.Load() {
		return nil
	}
	if ctx.Value(l) != nil { // ctx derives from the lease's context, which is about to be canceled
		deadline, limited := ctx.Deadline()
		if ctx = context.WithoutCancel(ctx); limited {
			var cancel context.CancelFunc
			ctx, cancel = context.WithDeadline(ctx, deadline)
			defer cancel()
		}
	}
	l.cancel(ErrLeaseReleased)
	_, err := l.store.sendWrite(ctx, newWrite(append([]Part{keyChange{key: l.key, Delete: true, lease: l}}, parts...)))
	failed, unmet := keyOfFailedCondition(err)
	switch {
	case err == nil, failed == l.key:
		l.released.Store(true)
	case len(parts) > 0 && (unmet || errors.Is(err, Invalid) || errors.Is(err, Denied)):
		_ = l.Release(ctx) // if this fails, the lease expires
	}
	return err
}
