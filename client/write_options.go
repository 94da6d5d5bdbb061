package client

import (
	"encoding/json"
	"fmt"
	"strconv"
	"time"
)

// Option configures a write. The zero Option has no effect.
//
// [TTL], [SlidingTTL], [KeepTTL], [AtLeast], [AtMost], [Previous], [ReturnRevision] and conditions such as [IfAbsent]
// and [IfMatch] apply to one key. All other options apply to the write as a whole. In [Store.Write], pass the first kind
// to a part such as [Put], and the second kind to Write itself. A key has at most one condition besides
// [IfRevision]: if its options have several, only the last applies.
type Option struct {
	applyKey   func(*keyChange)
	applyWrite func(*writeBuilder)
}

// addToWrite applies an option that was passed directly to Store.Write. It marks the write as invalid if the option is
// one that applies to a single key, such as TTL.
func (o Option) addToWrite(w *writeBuilder) {
	if o.applyKey != nil {
		w.markInvalid("", "Previous, ReturnRevision, TTL, bounds and conditions apply to one key; "+
			"pass them to Put, Delete, Add, Insert, Remove or Check")
	}
	if o.applyWrite != nil {
		o.applyWrite(w)
	}
}

// TTL makes the key expire after the given duration, rounded up to whole seconds, unless a Put replaces it before
// then. The duration must be positive; for a key that does not expire, omit the option.
//
// A counter or set that already has an expiry time keeps it, so the first change starts a fixed window. Every change of
// a counter or set that expires needs a quorum.
func TTL(after time.Duration) Option { return ttlOption(after, false) }

// SlidingTTL is like [TTL] for a counter or set, but each successful change with this option restarts the time to live.
func SlidingTTL(after time.Duration) Option { return ttlOption(after, true) }

// KeepTTL makes a Put or an Update keep the expiry time of the key. If the write also has the option [TTL], that applies
// only if the key has no expiry time. The write needs a quorum.
func KeepTTL() Option { return Option{applyKey: func(c *keyChange) { c.KeepTTL = true }} }

func ttlOption(after time.Duration, refresh bool) Option {
	if after <= 0 {
		reason := fmt.Sprintf("the time to live must be positive, got %v", after)
		return Option{applyKey: func(c *keyChange) { c.err = &Error{Code: Invalid, Key: c.key, Reason: reason} }}
	}
	seconds := json.Number(strconv.FormatInt(int64((after-1)/time.Second+1), 10))
	return Option{applyKey: func(c *keyChange) { c.TTL, c.Refresh = seconds, refresh }}
}

// AtLeast makes an addition to a counter fail with [NotMet] if the counter's new value would be less than n.
func AtLeast(n int64) Option { return Option{applyKey: func(c *keyChange) { c.Min = &n }} }

// AtMost makes an addition to a counter fail with [NotMet] if the counter's new value would be greater than n.
func AtMost(n int64) Option { return Option{applyKey: func(c *keyChange) { c.Max = &n }} }

// IfAbsent makes a write fail with [NotMet] if the key exists.
func IfAbsent() Option { return conditionOption("If-None-Match", "*") }

// IfExists makes a write fail with [NotMet] if the key does not exist.
func IfExists() Option { return IfMatch("*") }

// IfMatch makes a write fail with [NotMet] unless the key's value has the given ETag, as returned by [Entry.Tag].
func IfMatch(tag string) Option { return conditionOption("If-Match", tag) }

// ifValue is the name of a condition that has no HTTP header, and must be sent in a transaction.
const ifValue = "if-value"

// IfValue makes a write fail with [NotMet] unless the key has the given value. Values are compared as JSON values, so
// escapes, the notation of numbers and the order of fields do not matter.
func IfValue(value any) Option {
	return Option{applyKey: func(c *keyChange) {
		c.condition = [2]string{ifValue, string(c.encodeOrRecordError(marshalValue, value))}
	}}
}

// conditionOption returns an Option that makes a write conditional, with the given HTTP header and value.
func conditionOption(header, value string) Option {
	return Option{applyKey: func(c *keyChange) { c.condition = [2]string{header, value} }}
}

// WaitForMajority makes a write wait until a majority of the replicas have stored it.
func WaitForMajority() Option { return writeConcernOption("majority") }

// WaitForLocalMajority makes a write wait until a majority of the replicas in one region have stored it. That is the
// region of the node that receives the write, so set [Config].Region. Only a causal write avoids the wait for other
// regions, so use it with the setting [Available].
func WaitForLocalMajority() Option { return writeConcernOption("local") }

// WaitForAllReplicas makes a write wait until all replicas have stored it, including replicas that are currently down.
func WaitForAllReplicas() Option { return writeConcernOption("all") }

// writeConcernOption returns an Option that makes a write wait for the given replicas: "local", "majority" or "all".
func writeConcernOption(replicas string) Option {
	return Option{applyWrite: func(w *writeBuilder) { w.replicas = replicas }}
}

// RequireQuorum makes a write a command, even with the setting [Available]. If there is no quorum within
// [Config].Patience, the write fails with [Unavailable], and nothing is written. In contrast, a causal write with
// [WaitForMajority] may be applied first and then fail with [TookEffect].
func RequireQuorum() Option {
	return Option{applyWrite: func(w *writeBuilder) { w.requireQuorum = true }}
}

// Committed stores in the variable that the argument points to whether a quorum has committed the write. That is false
// after a causal write, and after every error except [TookEffect]. See [Consistency].
func Committed(result *bool) Option {
	return Option{applyWrite: func(w *writeBuilder) { w.committed = result }}
}

// Repeatable declares that it is safe to apply the write twice, even some time apart, for example because the key has
// a single writer or all writers write the same value. If the outcome of a command is unknown, the client then
// retries at another node even without an idempotency key. A causal write is never repeated.
func Repeatable() Option { return Option{applyWrite: func(w *writeBuilder) { w.repeatable = true }} }

// IdempotencyKey sets the idempotency key of a write, in place of a random one. It must have 1 to 255 printable ASCII
// characters.
//
// A later call with the same id and the same changes receives the original response, even in another process, within
// the cluster's idempotency window (5 minutes by default). Reusing the id for different changes to the key fails with
// [Invalid].
//
// A write with this option always needs a quorum. [Unavailable] then means only that this call applied nothing; an
// earlier call with the same id may have.
func IdempotencyKey(id string) Option {
	return Option{applyWrite: func(w *writeBuilder) { w.id, w.idSource = id, callerIdempotencyKey }}
}

// WithoutIdempotencyKey sends a command without an idempotency key, so the client does not retry it if its outcome is
// [Unknown]. In return, the nodes keep no idempotency record in memory.
func WithoutIdempotencyKey() Option {
	return Option{applyWrite: func(w *writeBuilder) { w.id, w.idSource = "", noIdempotencyKey }}
}
