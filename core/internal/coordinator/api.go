package coordinator

import (
	"math/rand/v2"
	"time"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// Config holds the settings of a node's tasks. There are no defaults.
type Config struct {
	Random rand.Source // for the nonces of attempts

	HeartbeatInterval time.Duration
	RetryInterval     time.Duration
	ForwardTimeout    time.Duration
	RepeatWindow      time.Duration
	BriefWindow       time.Duration // the same for a write whose idempotency key no application has chosen
	MaxSetBytes       int
}

// Input holds the node's circumstances at the time of a call.
type Input struct {
	Now           time.Duration // monotonic time
	Wall          int64         // wall clock, in milliseconds
	Clock         hlc.Time      // the highest hybrid time that the node has seen
	Life          view.IncarnationID
	Configuration *view.Configuration // nil if the node has left its cluster
	Stopping      bool                // the node is shutting down, and waits for its tasks
	Ended         bool                // the incarnation has ended, so all requests fail

	// The following fields describe the slot that Task.Home returns.
	Arbiter           causal.ReplicaID // a replica that can write, or zero if none is up
	HomeHasSpareVoter bool             // a quorum of its owners would be available even without any one of them
}

// Output holds the results of a call.
type Output struct {
	Events   []Event
	Requests []Request
	Timers   []Timer
	Stopped  ID // a timer that is no longer needed, or zero. It may have ended already

	HasResponse bool
	Response    Result // to the client. That of a recovery has only the status of its last request
}

func (o *Output) reset() {
	clear(o.Requests)
	*o = Output{Events: o.Events[:0], Requests: o.Requests[:0], Timers: o.Timers[:0]}
}

// ID identifies a request or a timer of a task. It is never zero.
type ID int

// Request is a request to an owner of a key. The node must not modify or retain its context.
type Request struct {
	ID      ID
	Key     string
	Step    *hidden.Step // nil for a read
	Context causal.Context
	Command bool // it goes through the shard's log
	Copies  Copies

	IsWhole bool // it is the whole write, so the node may cancel it if the client disconnects
	IsAside bool // the task does not depend on the state that its result reveals
}

// Copies is the write concern that a Request needs.
type Copies uint8

// The write concerns. They have the same values as those of package core, which converts them.
const (
	CopiesOne Copies = iota
	CopiesMajority
	CopiesAll
	CopiesLocal
)

// Timer is a request to call Resume after a delay.
type Timer struct {
	ID    ID
	Delay time.Duration
}

// Result is the result of a Request, or the response to a client. It is zero for a Timer.
type Result struct {
	Status  wire.Status
	Reason  string
	Value   []byte
	Context causal.Packed
	Merged  bool // Context includes that of the request

	Unreadable bool // with wire.StatusForming: no source has delivered a cold value
	Committed  bool // the owner has run the write as a command

	Dot     causal.Dot // of the version that was read or written
	Clock   hlc.Time   // its timestamp
	Expires hlc.Time   // its expiry time, or zero

	Have []byte // for hidden.Lock: the encoded applied vector of the shard
}

// rejectsKey reports whether r rules out every further request with the write's idempotency key and deadline.
func (r *Result) rejectsKey() bool {
	return r.Status == wire.StatusReused || r.Status == wire.StatusLate
}

func (r *Result) isWrite() bool { return IsWrite(r.Status) }

// IsWrite reports whether a status means that a key was written.
func IsWrite(s wire.Status) bool { return s >= wire.StatusCreated && s <= wire.StatusDeleted }

// Event is a rare event in a task.
type Event uint8

// The events.
const (
	Repeated      Event = iota // a request with an unknown outcome will be sent again
	Replayed                   // an earlier request with the same idempotency key has decided the transaction
	SecondAttempt              // a transaction has begun its second attempt
	WithoutQuorum              // a plain transaction has begun
	Fenced                     // its attempt was aborted
)

// The reasons for a rejection that coordinators and owners give.
const (
	NothingWritten = ". Nothing was written"
	Reused         = "The idempotency key was already used for a different write; use a new one" + NothingWritten
	Upgrading      = "Requests that need a quorum resume when all members are up, and the cluster has finished its upgrade"
)
