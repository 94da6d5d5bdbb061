package client

import (
	"cmp"
	"context"
	"fmt"
)

// Consistency selects the guarantees of a call, and with them the replicas it needs. Set it for a Store in [Config],
// and for single calls with [WithConsistency].
//
// A call is either strong or causal, and never falls back from one to the other. A strong write is a command: a quorum
// commits it before it is applied. A causal write needs only one replica. It can be lost with that replica's disk, and
// of two concurrent writes of a key, one wins.
type Consistency string

// Consistency settings.
const (
	// Strong makes every write a command and every read linearizable. Without a quorum, calls fail.
	Strong Consistency = "strong"

	// Default is another name for Strong.
	Default Consistency = "default"

	// Available makes calls causal, and sends them to the nearest replica. A causal write has no idempotency key, so it
	// is not retried after an unknown outcome.
	//
	// A write is still a command if it has a condition, a bound or another option that needs a quorum. So is every write
	// of a guarded key, which is one that a command has changed based on its state.
	Available Consistency = "available"
)

// validate returns an error unless c is one of the settings, or empty.
func (c Consistency) validate() error {
	switch c {
	case "", Strong, Default, Available:
		return nil
	}
	return fmt.Errorf("the consistency must be %s or %s, got %.100q", Strong, Available, string(c))
}

// consistencyContextKey is the context key under which WithConsistency stores a setting.
type consistencyContextKey struct{}

// WithConsistency returns a copy of ctx whose calls use the setting c instead of that of their [Store]. Watches are
// causally consistent with every setting.
func WithConsistency(ctx context.Context, c Consistency) context.Context {
	return context.WithValue(ctx, consistencyContextKey{}, c)
}

// consistencyOf returns the setting for a call with the given context.
func (s *Store) consistencyOf(ctx context.Context) Consistency {
	c, _ := ctx.Value(consistencyContextKey{}).(Consistency)
	return cmp.Or(c, s.consistency)
}

// quorumAdvice returns the end of the error message for a call that has found no quorum.
func (c *callState) quorumAdvice() string {
	switch {
	case c.request.needsQuorum:
		return ""
	case c.strong:
		return "; for a causal call, which needs no quorum, use client.Available"
	case c.request.isWrite():
		return "; the key takes only commands, which need a quorum"
	}
	return ""
}
