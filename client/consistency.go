package client

import (
	"cmp"
	"context"
	"fmt"
)

// Consistency selects the guarantees of a call, and with them the replicas it needs. Set it for a Store in [Config],
// and for single calls with [WithConsistency].
//
// A command is a write that a quorum commits before it is applied, and commands are strictly serializable. A plain
// write needs only one replica, and is not isolated from concurrent writes of its key, not even from commands.
type Consistency string

// Consistency settings.
const (
	// Strong makes every write a command and every read linearizable. Without a quorum, calls fail.
	Strong Consistency = "strong"

	// Default makes a write a command as long as any reachable node has a quorum. Otherwise it falls back to a plain
	// write if it can, which [Config].OnFallback and [Committed] report. Reads are causally consistent, and come from a
	// node with a quorum if there is one. They are linearizable, if possible, while the session holds a [Lease].
	//
	// In a shard whose replicas span regions, calls stay in the client's region: an unconditional Put or Delete is
	// always plain there. Use Strong for keys of such a shard that also get conditional writes.
	Default Consistency = "default"

	// Available makes every write plain unless it has a condition, a bound or an option that needs a quorum. Reads are
	// causally consistent, and come from the nearest replica.
	Available Consistency = "available"
)

// validate returns an error unless c is one of the settings, or empty.
func (c Consistency) validate() error {
	switch c {
	case "", Strong, Default, Available:
		return nil
	}
	return fmt.Errorf("the consistency must be %s, %s or %s, got %.100q", Strong, Default, Available, string(c))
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

// quorumNeed indicates whether a call uses a quorum.
type quorumNeed uint8

const (
	quorumIgnored   quorumNeed = iota // the nearest node serves the call
	quorumPreferred                   // the call uses a quorum unless no reachable node has one
	quorumRequired
)

// quorumNeedOf returns whether the request r uses a quorum. For a read, that makes it linearizable.
func quorumNeedOf(r *request, c Consistency, sess *session) quorumNeed {
	switch {
	case r.longPoll, c == Strong, r.needsQuorum, r.idSource == callerIdempotencyKey:
		return quorumRequired
	case c == Available, r.plainByOption:
		return quorumIgnored
	case r.isWrite(), r.verifies, sess.holdsLease():
		return quorumPreferred
	}
	return quorumIgnored
}
