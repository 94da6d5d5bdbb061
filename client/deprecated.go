package client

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
