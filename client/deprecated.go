package client

import "context"

// ID sets the idempotency key of a write.
//
// Deprecated: use [IdempotencyKey].
func ID(id string) Option { return IdempotencyKey(id) }

// WithoutID sends a write without an idempotency key.
//
// Deprecated: use [WithoutIdempotencyKey].
func WithoutID() Option { return WithoutIdempotencyKey() }

// Number returns the fencing token of the lease.
//
// Deprecated: use [Lease.FencingToken].
func (l *Lease) Number() int64 { return l.FencingToken() }

// OnMajority makes a write wait until a majority of the replicas have stored it.
//
// Deprecated: use [WaitForMajority].
func OnMajority() Option { return WaitForMajority() }

// OnAll makes a write wait until all replicas have stored it.
//
// Deprecated: use [WaitForAllReplicas].
func OnAll() Option { return WaitForAllReplicas() }

// Seen returns the state of the session in ctx as an opaque string.
//
// Deprecated: use [SessionState].
func Seen(ctx context.Context) string { return SessionState(ctx) }
