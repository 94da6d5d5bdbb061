package apply

import (
	"math"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// Verdict is how the evaluation of a request ends.
type Verdict uint8

// The verdicts. Only Done has writes.
const (
	Done        Verdict = iota + 1 // Reply is valid once everything that the request has read or written is durable
	Rejected                       // Reply can be sent at once
	Lacking                        // the node lacks the resource Result.Lacks
	Locked                         // the command must wait for a key
	Missing                        // the command must wait for the write Result.Missing
	NeedsQuorum                    // the plain write must run as a command
	Cold                           // the request must run again once all of Result.Used is resident
)

// Resource is something that a write needs from its node.
type Resource uint8

// The resources, in the order in which a write needs them.
const (
	BoundedTime   Resource = iota + 1 // see Times.Unbounded
	ConfirmedTime                     // see Times.Unconfirmed
	QuorumDisk
	Memory
	RecordBudget
)

// Event is a case that nodes count.
type Event uint8

// The events.
const (
	ConditionUnmet   Event = iota + 1 // a change of a command has failed
	Replayed                          // the reply comes from a receipt
	ImportSuperseded                  // the key has a version that is at least as new as the import
)

// AfterAll is the Result.After of a reply that must wait for all of the node's state.
const AfterAll = math.MaxUint64

// Result is the output of Run, which reuses its memory. A caller that retains Writes must copy the slice.
type Result struct {
	Verdict Verdict
	Event   Event // or zero
	Reply   Reply

	// Writes holds the new versions, with consecutive dots from Input.Next. They must be stored atomically.
	Writes []store.Version
	// Backdated is the number of leading Writes that have the timestamp of an import or of an earlier commit.
	Backdated int
	// Time is the timestamp of a command.
	Time hlc.Time
	// Context holds the request's dependencies, and those that it has gained by reading.
	Context causal.Context

	// Expired lists the expiries that the request has observed. The node must advance its clocks past them.
	Expired []Expiry
	// Used lists the versions whose values the request has read, whether they are cold or resident.
	Used []store.Version
	// After is the position in the store of the state that the request has read.
	After uint64
	// ReadUnapplied reports that the reply rests on an entry that may not be committed.
	ReadUnapplied bool
	// NeedsEntry reports that the command must commit an entry, even if it has no writes.
	NeedsEntry bool

	Locks    int            // the number of intents that a command adds
	Unlocked bool           // the command removes intents
	LostTo   *store.Version // the value on which the condition of a write of one key has failed, or nil
	Read     *Read          // for a read of several keys

	Lacks       Resource       // for Lacking
	Blocker     *store.Version // for Locked: the intent that the command waits for, if any
	Missing     causal.Dot     // for Missing
	MissingSlot shard.Slot

	current store.Version // memory for the version that was read last
	vector  causal.Vector // memory for the context of a write
}

func (r *Result) reset() {
	clear(r.Writes)
	writes := r.Writes[:0]
	expired := r.Expired[:0]
	clear(r.Used)
	used := r.Used[:0]
	vector := r.vector
	*r = Result{}
	r.Writes = writes
	r.Expired = expired
	r.Used = used
	r.vector = vector
}

// Expiry is the observation that a key has expired.
type Expiry struct {
	At      hlc.Time // the key's expiry time
	Reached int64    // the reached time of the request afterwards
}

// Reply is the response of a replica. Its fields are those of wire.Reply.
type Reply struct {
	Status  wire.Status
	Joined  bool // Context combines several writes, and may name retired replica ids
	Value   []byte
	Context causal.Packed
	Clock   hlc.Time
	Expires hlc.Time
	Dot     causal.Dot
	Have    []byte
	Reason  string
}

// Describe fills an empty reply with a status and a description of v. It panics if that would show a cold value.
func (r *Reply) Describe(status wire.Status, v *store.Version) {
	r.describeWithoutValue(status, v)
	if !showsValue(status) {
		return
	}
	if v.IsCold() {
		panic("apply: cannot reply with a value that is cold")
	}
	r.Value = v.Value
}

func showsValue(status wire.Status) bool {
	return status == wire.StatusFound || status == wire.StatusUnmet
}

func (r *Reply) describeWithoutValue(status wire.Status, v *store.Version) {
	r.Status = status
	r.Context = v.Context
	r.Joined = v.IsCounterOrSet()
	r.Clock = v.Clock()
	r.Dot = v.Dot
	switch {
	case v.TTL == 0:
	case v.Deleted: // a session that sees an expiry must also learn the expiry time
		context := v.Context.Unpack()
		context.Clock = v.ObservedTime()
		r.Context = causal.Pack(context)
	default:
		r.Expires = v.Expires()
	}
}

// EncodeOutcome returns the value of the reply to a step on one key.
func EncodeOutcome(effect *wire.Effect, repeated bool) []byte {
	return wire.AppendOutcome(nil, &wire.Outcome{Repeated: repeated, Effects: []wire.Effect{*effect}})
}

// statusOf returns the status of a reply that reports effect.
func statusOf(effect *wire.Effect) wire.Status {
	if effect.Failed() {
		return wire.StatusUnmet
	}
	return effect.Status
}
