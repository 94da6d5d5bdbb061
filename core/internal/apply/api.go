package apply

import (
	"time"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hidden"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// Mode specifies how a request is ordered with others.
type Mode uint8

// The modes.
const (
	Plain      Mode = iota // any owner of the key runs it, without a quorum
	Command                // the leader runs it, and its writes go through the shard's log
	QuorumRead             // the leader runs it after a barrier, and it writes nothing
)

// Request is a write or a quorum read, at a replica that has its dependencies.
type Request struct {
	Mode    Mode
	Key     string
	Slot    shard.Slot     // of Key
	Context causal.Context // its dependencies

	// Step is the request of a coordinator. It is nil for a client's own GET, PUT or DELETE.
	Step *hidden.Step
	// Change is that PUT or DELETE.
	Change wire.Change
	// ImportTime is the original timestamp if Change comes from a backup, and otherwise zero.
	ImportTime hlc.Time
	// ImportGuarded reports that the value in that backup is guarded.
	ImportGuarded bool

	// Committed holds the values of unresolved intents whose commit the request depends on.
	Committed []store.Version
	// HasWaited reports that the request has been blocked for longer than a lock usually lasts.
	HasWaited bool

	// FirstRound is Result.Read.Round of the first round of a read, if its keys have been held since.
	FirstRound *Round
	// A read of a prefix ignores the locks that the log took from Arrival on, and those on the keys before ResumeAt.
	Arrival  causal.Dot
	ResumeAt string
}

// Input describes the node at the moment of a request.
type Input struct {
	Limits        Limits
	Configuration *view.Configuration // it also determines the enabled features
	Times         Times
	Next          causal.Dot // the dot of the next write: of this replica for a plain request, and otherwise of the log

	Memory        Pressure
	Records       Pressure // on the budget for the idempotency records of the request's client
	QuorumLowDisk bool     // every quorum includes a disk that is low on space
}

// Limits holds the settings of a node.
type Limits struct {
	RepeatWindow time.Duration // how long an idempotency record is kept
	BriefWindow  time.Duration // the same for a generated idempotency key; at most RepeatWindow
	ClockSlack   int64         // up to this many milliseconds apart, two times count as equal
	MaxClockSkew time.Duration // from this difference on, a clock is wrong
	MaxSetBytes  int
	CommandBytes int // bounds the versions of one command
	ChunkBytes   int // versions up to this size fit into any entry
}

// Times is a node's knowledge of the present (SPEC §17).
type Times struct {
	Next   hlc.Time // the lowest timestamp that a new write may get
	Passed hlc.Time // keys and deadlines up to this time have expired
	Start  hlc.Time // where a command starts a time to live
	Latest hlc.Time // the latest time that may be the present

	Unbounded   bool // too few clocks are known, so Start and Latest may be too early
	Unconfirmed bool // Start may be too late
}

// Pressure is the extent to which a resource is used up.
type Pressure uint8

// The levels of Pressure, in increasing order.
const (
	Free Pressure = iota
	Short
	Full
)

// View is the state that a request reads. Run does not modify it.
type View struct {
	Store     *store.Store
	Watermark *causal.Context // tombstones below it may have been dropped
	Absence   causal.Packed   // the context of a key that has no version

	// These are nil for a plain request.
	Log    Log
	Leader Leader
}

// Log is the part of a leader's log that the store does not reflect. shardlog.Batch documents the methods.
type Log interface {
	Slots() *shard.Set
	Unapplied(key string) *store.Version
	HasUnapplied() bool
	UnappliedBytes() int
	CommittedReached() int64
}

// Leader describes the other requests and shards that a command may have to wait for.
type Leader interface {
	// IsAwaited reports whether an earlier command is waiting to write key.
	IsAwaited(key string) bool
	// IsHeld reports whether a read of several keys delays the writes of key.
	IsHeld(key string) bool
	// CanDecide reports whether the shard that decides the transaction of an intent has a quorum.
	CanDecide(intent *store.Version) bool
}

// The reasons for rejections that a node also makes itself.
const (
	KeyLocked     = "A transaction has locked the key"
	ReservedKey   = "The key begins with a prefix that is reserved for system keys"
	MalformedStep = "The step is malformed"
)
