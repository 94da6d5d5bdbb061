package oracle

import (
	"slices"
	"time"
)

// Time is the simulated time since the start of a run, unaffected by errors in the nodes' clocks.
type Time = time.Duration

// History holds the requests that the clients sent during one simulated run, and the responses that they received.
type History struct {
	Calls       []Call // in the order of their invocation
	ClockErrors []ClockError
	// AwaitsImports is true if the cluster serves no request before it has imported its backup.
	AwaitsImports bool
	// GuardsFrom is the time from which commands guard their keys. It is zero unless the cluster is being upgraded.
	GuardsFrom Time
}

// ClockError is a period in which the wall clock of a node was wrong by up to Amount, in either direction.
type ClockError struct {
	From, To, Amount Time
	Outvoted         bool // the nodes of all such errors together are a minority of the members
}

// Call is one request to one node, with its response. Each retry is a separate call.
type Call struct {
	Name    string // of the operation; its retries have the same name
	Session int    // the request carries the tokens of all earlier responses to this session

	// Invoked is when the request was sent. Returned is when the response arrived, or when the client stopped waiting
	// for it. Returned is later than Invoked, and earlier than the next call of the session.
	Invoked, Returned Time

	Keys     []string // the keys to read; nil for a write
	Changes  []Change // the changes to apply atomically; nil for a read
	ID       string   // the idempotency key, or ""
	Stream   string   // the stream of the idempotency key, or ""; a call with a higher number releases the key
	Majority bool     // w=majority or w=all, or a write without options that the response does not mark as unconfirmed
	// RequireQuorum makes the write a command, regardless of its changes. Without it, the call requests a plain write.
	RequireQuorum bool
	// Strong makes a read of given keys strictly serializable with the commands and with the other such reads.
	Strong bool
	// Delimiter makes a read a directory listing; see page.go.
	Delimiter string

	Status   Status
	Results  []Result // one for each key or change; only the failed change if Status is Failed
	Listed   []string // the keys in the response to a read of several keys, in its order; nil if there are none
	Commit   Commit   // whether a quorum committed the write, according to the response
	Replayed bool     // the response repeats that of an earlier call with the same idempotency key
	Torn     bool     // the response says that its keys may not be consistent with each other
	Barrier  bool     // a strong page, or a snapshot that is not marked as stale, which must see what a command would

	// The remaining fields are facts about the run that the client does not know.

	Final    bool // a read after the cluster has settled, which must see every write
	QuorumUp bool // a majority of each shard was continuously reachable during the call, and for a while before
	// KeysWithoutTime lists the keys whose shard, during the call, had a leader that had not heard half of the clocks
	// since its start. They may expire late (SPEC §17).
	KeysWithoutTime []string
	// Unlogged is true if this write cannot have reached a leader, so that nothing of it was recorded.
	Unlogged bool
	// LostAt is the time from which this write may be lost with destroyed disks (see DestroyedDisks), or zero.
	LostAt Time
	// LostKeys lists the keys of a replayed transaction whose shard was destroyed. The replay does not prove that their
	// writes have survived, because its record can be on another shard.
	LostKeys []string
	// Imported is the revision in the backup if the call stands for an import, and otherwise zero.
	Imported uint64
	// ExpectsRevisions is true if the call requests revisions.
	ExpectsRevisions bool
}

// Status is the outcome of a call.
type Status uint8

// The statuses.
const (
	Unknown     Status = iota // no response, or one that says that the outcome is unknown
	OK                        // read, or applied
	Unconfirmed               // applied, but not on as many replicas as requested
	Failed                    // a condition or bound did not hold, or the value has the wrong type
	Rejected                  // not executed
	Reused                    // rejected, because the idempotency key belongs to another write, or has been released
)

// String returns the name of the status.
func (s Status) String() string {
	return [...]string{"unknown", "ok", "unconfirmed", "failed", "rejected", "idempotency key reused"}[s]
}

// Definite reports whether the request is known to have been executed, so that its response contains results.
func (s Status) Definite() bool { return s == OK || s == Unconfirmed || s == Failed }

// Commit is the part of a response that reports whether a quorum committed the write.
type Commit uint8

// The values of Commit.
const (
	NotReported Commit = iota // the response has no such field
	Committed
	NotCommitted
)

// Result is the response for one key.
type Result struct {
	Key string
	// Value is the key's current value for a read or a failed change, and its new value after Add or Acquire. It is ""
	// if the key has no value.
	Value   string
	Existed bool // the key had a value before the change
	Removed bool // after a successful Remove: the element was in the set
	Expires Time // after a successful Add, Insert, Remove, Touch or Put with KeepTTL: the expiry time of the key, or zero

	Previous string // after a successful change with Previous: the value that it has replaced, or ""
	// Revision is that of the version that was written, or else of the one that was found. A watch also has that of a
	// deletion. It is zero if the response has none.
	Revision uint64
}

// Action is the kind of operation that a Change performs on its key, such as Put or Delete.
type Action uint8

// The actions.
const (
	Verify  Action = iota // only checks the condition
	Put                   // writes Value
	Delete                // deletes the key
	Add                   // adds the number Value to a counter
	Insert                // inserts the element Value into a set
	Remove                // removes the element Value from a set
	Acquire               // creates a lease for the holder Value, if the key is absent
	Touch                 // restarts the time to live, if the key exists
)

// Change is a write of one key.
type Change struct {
	Key    string
	Action Action
	Value  string // JSON text
	Max    int64  // Add: the highest allowed sum, or zero

	// TTL is the time to live, or zero. Add, Insert and Remove keep an existing expiry time, unless Refresh is set. Put
	// keeps it if KeepTTL is set.
	TTL     Time
	Refresh bool
	KeepTTL bool

	If       Condition
	Expected string // the value for IfValue and IfLease
	Revision uint64 `json:",omitempty"` // for IfRevision
	Previous bool   `json:",omitempty"` // Put, Delete: return the replaced value, or fail if it exceeds MaxPrevious
}

// The published limits on the values that an idempotency record holds, in bytes of JSON text.
const (
	MaxPrevious        = 4096
	maxRecordedFailure = 1024 // the replay of a failure on a larger value has the current value instead
)

// isUpdate reports whether the new value is made from the current one.
func (c *Change) isUpdate() bool {
	return c.Action == Add || c.Action == Insert || c.Action == Remove || c.Action == Touch
}

// reportsExpiry reports whether the result of the change has the key's expiry time.
func (c *Change) reportsExpiry() bool { return c.isUpdate() || c.KeepTTL }

// keepsExpiry reports whether the key keeps its expiry time, if it has one.
func (c *Change) keepsExpiry() bool { return c.reportsExpiry() && !c.Refresh && c.Action != Touch }

// isConditional reports whether the change can fail because of the key's current value.
func (c *Change) isConditional() bool {
	return c.If != Always || c.Max != 0 || c.Action == Acquire || c.Previous
}

// Condition is the precondition of a change.
type Condition uint8

// The conditions.
const (
	Always Condition = iota
	IfAbsent
	IfPresent
	IfValue
	IfLease // the key is the lease with the fencing token of Expected
	IfRevision
)

// NeedsQuorum reports whether a write with these changes must be decided by a quorum even if it has no idempotency key.
func NeedsQuorum(changes []Change) bool {
	return slices.ContainsFunc(changes, func(c Change) bool {
		return c.isConditional() || c.KeepTTL || c.isUpdate() && (len(changes) > 1 || c.TTL != 0)
	})
}

// IsCommand reports whether the call is a command, a write that a quorum must accept, even if its keys are not guarded.
func (c *Call) IsCommand() bool {
	return c.RequireQuorum || NeedsQuorum(c.Changes) || c.ID != ""
}

// AllKeys returns the keys that the call reads or writes.
func (c *Call) AllKeys() []string {
	keys := slices.Clone(c.Keys)
	for i := range c.Changes {
		keys = append(keys, c.Changes[i].Key)
	}
	return keys
}

// FirstAttempt returns the first call with the idempotency key of c, which is c itself if it has none.
func (h *History) FirstAttempt(c *Call) *Call {
	if c.ID == "" {
		return c
	}
	return &h.Calls[slices.IndexFunc(h.Calls, func(other Call) bool { return other.ID == c.ID })]
}

// change returns the element of c.Changes that applies to key, which must exist.
func (c *Call) change(key string) *Change {
	return &c.Changes[slices.IndexFunc(c.Changes, func(change Change) bool { return change.Key == key })]
}

// maxClockError returns the maximum error of a timestamp that is assigned at time t. Hybrid logical clocks spread one
// node's clock error to the other nodes, and keep it until the true time has caught up.
func (h *History) maxClockError(t Time) Time {
	var total Time
	for _, e := range h.ClockErrors {
		total += e.Amount
	}
	sum := time.Millisecond // the resolution of timestamps
	for _, e := range h.ClockErrors {
		if e.From-total <= t && t <= e.To+total {
			sum += e.Amount
		}
	}
	return sum
}

// expiryTolerance is the published limit on how far outvoted clocks can shorten a time to live. Half of it applies to
// the start, and half to the end.
const expiryTolerance = time.Second

// agreedTimeError returns the maximum error at time t of the time on which a majority of the clocks agrees.
func (h *History) agreedTimeError(t Time) Time {
	sum := expiryTolerance / 2
	for _, e := range h.ClockErrors {
		if !e.Outvoted {
			sum += e.Amount
		}
	}
	return min(sum, h.maxClockError(t))
}
