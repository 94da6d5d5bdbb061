package core

import (
	"slices"
	"time"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/view"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// Config is the configuration of a Machine. A zero duration or limit selects the default given in the field's
// comment.
type Config struct {
	Address    string   // host:port at which peers reach this node; opaque to the machine
	View       []string // addresses of the initial members; Address is added if absent
	ShardCount int      // initial number of shards; 0 means unspecified

	// ReplicaCount, if positive, becomes the number of replicas that the cluster keeps of each shard, unless it already
	// has such a number. Only wire.OpReconfigure changes that.
	ReplicaCount int

	// Location is the node's zone and region. Shards and voters are spread over the locations of the members.
	Location view.Location
	// PhysicalHost names the machine that runs the node, or is "". Shards and voters are also spread over the hosts of a zone.
	PhysicalHost string
	// LeaderRegion is the region whose nodes should lead the shard logs, or "". It should be the same on all nodes.
	LeaderRegion string

	// Entropy is fresh randomness for this boot, of which at least 128 bits must be unpredictable. It seeds all jitter
	// and, for a node with an empty disk, the node's random incarnation id.
	Entropy [32]byte
	// Volatile makes the machine emit no disk records, so nothing can be restored after a restart. Log positions still
	// advance.
	Volatile bool
	// StoreBytes is the memory budget for keys and values. Above it, the machine ejects rarely used values, and reads them
	// back with Output.Loads. Nothing is ejected if it is zero, or if the machine is Volatile.
	StoreBytes int `json:",omitempty"`

	HeartbeatInterval  time.Duration // 500 ms
	SuspectAfter       time.Duration // a peer that is silent for this long counts as down; 2 s
	DependencyWait     time.Duration // how long a request waits for its dependencies; 20 s
	ForwardTimeout     time.Duration // how long to wait for a silent owner; 5 s
	RetryInterval      time.Duration // interval between retries of pulls, proxied and forwarded reads, and hellos; 1 s
	AdministrationWait time.Duration // how long an administrative request waits to be decided; 10 s
	ReshardPatience    time.Duration // timeout for a reshard without progress, and for a decided request to finish; 30 s
	RepeatWindow       time.Duration // how long idempotency records are kept; 5 min

	MaxSetBytes     int           // size of a set's JSON text above which inserts are rejected; 128 KiB
	MaxWaiting      int           // limit on requests waiting for dependencies, and separately for other nodes; 10,000
	MaxWaitingBytes int           // the same limit for the keys and values of these requests, which a single one may exceed; 64 MiB
	MaxReplyBytes   int           // limit on the values copied into unsent replies to members, which a single one may exceed; none
	MaxBuffered     int           // out-of-order writes buffered per replication stream; 1,024
	MaxBufferedSize int           // bytes of these writes, which one batch may exceed; 16 MiB
	ChunkBytes      int           // size of the smallest part of a state transfer, and of a part of a listing; 16 KiB
	CopyBytes       int           // size of the largest part of a snapshot, and of a batch of imports; 2 MiB
	CopyPause       time.Duration // how much background work, such as a state transfer, may delay requests; 15 ms

	// KeepTombstones disables the garbage collection of tombstones. Setting it on one node affects the whole cluster.
	KeepTombstones bool
	// ReplaceAfter, if positive, is how long a member may be down before a spare takes its place. The member is removed
	// once the spare has taken over, or if an owner is short of space, and the writes that only it had are lost. All members
	// that are up need this setting, and the highest value applies. It has no effect in a cluster without a replica count.
	ReplaceAfter time.Duration
	// HoldImports keeps the machine from importing a backup until it gets InputStartImports.
	HoldImports bool
	// AcceptedRestores lists the ids of backups that the cluster may serve even if parts of them are missing. Setting it on
	// one node affects the whole cluster.
	AcceptedRestores []uint64
	// ExpectedCluster, if not zero, is the id of the only cluster that the node may belong to. It then never bootstraps one.
	ExpectedCluster uint64
	// AcceptedLosses lists the incarnations that this node may replace even if acknowledged writes are lost with them.
	// ProblemVolumeMissing and ProblemVolumeOutdated name them.
	AcceptedLosses []uint64

	// MaxRelease is the highest minimum release that the node supports for its cluster; release.Formats. Tests lower it
	// to hold back the upgrade of a configuration.
	MaxRelease release.Number

	// RareBranch is for simulators, and must be nil in production. A Step calls it where the machine may act before a
	// timer or a limit requires that, and the machine does so if it returns true. Recordings do not include its results.
	RareBranch func(site string) bool `json:"-"`

	Limits Limits
}

// Position is a position in a node's write-ahead log: it counts the changes to the machine's durable state. Zero means
// no change yet.
type Position uint64

// InputKind is the kind of an Input.
type InputKind uint8

// The kinds of input. The zero value is invalid.
const (
	InputWake         InputKind = iota + 1 // time has passed or Durable has advanced; also the first input of a boot
	InputRequest                           // a client's request
	InputCancel                            // the client of Request.ID is gone: drop the request; a write waiting here is answered and never runs
	InputMessage                           // a message from a peer
	InputStop                              // begin a graceful shutdown; the shell exits when Machine.CanExit is true, or after a timeout
	InputStartImports                      // end the effect of Config.HoldImports
	InputVerify                            // compare the data with the other replicas now; see Machine.Verification
	InputLoaded                            // the result of one of Output.Loads
)

// Input is one event for a Machine, such as a client request or a peer's message. The clock readings and the durable
// log position must be set for every kind of event.
type Input struct {
	Kind    InputKind
	Wall    int64         // wall clock, milliseconds since the Unix epoch; may jump
	Mono    time.Duration // monotonic clock with any origin; must never go back for one Machine
	Durable Position      // all records up to this position survive a crash
	// Full reports that the disk is full or nearly full. The step then produces no records. The machine keeps serving
	// reads and informs its peers.
	Full   bool
	Disk   DiskPressure // for a disk that is low on space, but not Full
	Memory MemoryPressure
	// Records determines which writes may add an idempotency record. Stats.Records has the memory that these use.
	Records RecordPressure
	// OverShare raises Records for one client.
	OverShare AccountPressure
	// Snapshotting reports that the shell is reading all keys for a snapshot or a watcher, and must not miss a deletion.
	// The node then delays the collection of tombstones at all members.
	Snapshotting bool
	// UnsentReplyBytes is the sum of wire.Message.CopiedBytes over the messages of earlier steps that the shell still
	// holds. It counts against Config.MaxReplyBytes.
	UnsentReplyBytes int
	// StoreBytes, if positive, lowers Config.StoreBytes for this step, for example while buffers need the memory.
	StoreBytes int
	// ValueBytes, if positive, replaces the budget by the size of the ejectable values that may stay resident. Only
	// Machine.PrepareRedaction sets it.
	ValueBytes int

	Request Request       // for InputRequest; InputCancel reads its ID
	Message *wire.Message // for InputMessage; the machine retains parts of the body, so the caller must not reuse it
	Load    *Load         // for InputLoaded; the machine retains the values, so the caller must not reuse them
}

// MemoryPressure is the level of memory pressure.
type MemoryPressure uint8

// The levels of memory pressure, in increasing order.
const (
	MemoryFree  MemoryPressure = iota
	MemoryShort                // client writes of values are rejected; everything else continues, including deletions
	MemoryFull                 // replicated values are dropped too, and pulled when there is memory again
)

// RequestID identifies a request. The caller of Machine.Step chooses it. It must be unique among that caller's pending
// requests, nonzero and less than 1<<63; higher values are reserved for backup imports and internal requests.
type RequestID uint64

// Op is the operation of a request.
type Op = wire.Op

// Request is a client request.
type Request struct {
	ID     RequestID
	Op     Op
	Key    string       // OpGet, OpPut, OpDelete
	Value  []byte       // OpPut: JSON text, retained by the machine; OpList: a wire.Listing; OpChange: a wire.Write
	Tokens string       // comma-separated causal-metadata tokens; "" means no dependencies
	Shard  shard.ID     // OpShardMembers, OpKeyCount, OpAddMember, OpList
	Member string       // OpInvite, OpRemove, OpAddMember: the member's address
	Count  int          // OpReshard: number of shards, at least 1
	Copies WriteConcern // OpPut, OpDelete, OpChange: the write concern; CopiesDefault does not apply to OpChange
	TTL    uint32       // OpPut: seconds until the key expires, unless it is written again; 0 means never
	If     Condition    // OpPut, OpDelete: the precondition

	// Quorum makes a read linearizable. An OpList then ignores Shard, and reads Listing.Keys in all shards at one
	// moment. It returns one part, which is the last unless the keys and values exceed Listing.Limit bytes. Without keys,
	// it returns only a token, with which a page of Listing.Prefix includes all writes that were committed before.
	Quorum bool
}

// Status is the outcome of a request.
type Status = wire.Status

// Response is the response to one request.
type Response struct {
	ID     RequestID
	After  Position // the shell must hold the response until the log is durable up to this position
	Status Status

	Value   []byte     // StatusFound: JSON text, not to be modified; OpList: a wire.ListingPart; OpChange: a wire.Outcome
	Token   []byte     // causal-metadata text; valid until the next Step
	Shard   shard.ID   // shard of the key; for OpNodeShard, the node's shard
	Dot     causal.Dot // the version or tombstone read or written; zero if none
	Clock   hlc.Time   // timestamp of that version; OpList: the time at which expiry was evaluated
	Expires hlc.Time   // expiry time of the value read or written; zero means never
	Count   uint64     // OpKeyCount
	Have    []byte     // OpList: the vector that the part covers (causal.AppendVector)
	Members []string   // OpView, OpShardMembers: addresses, sorted; OpShardIDs: ids in numeric order
	Reason  string     // message for StatusForming, StatusRefused, StatusBadToken, StatusNoMajority, StatusFull, StatusUnconfirmed

	Outcome  view.Outcome    // for an administrative request with StatusAnswered or StatusDeclined
	Progress ReshardProgress // OpProgress
	Plan     *view.Plan      // OpPreview, OpReconfigure: with StatusAnswered

	// NoQuorum reports for a plain read that this node sees no quorum of the shard, so that the result may be old.
	NoQuorum bool
	// Unconfirmed reports that a write with CopiesDefault has taken effect, but is not known to be on a majority.
	Unconfirmed bool
	// Committed reports that an OpPut or OpDelete ran as a command, because it has a condition or its key is guarded.
	Committed bool

	// Unreadable reports for StatusForming that neither a disk nor another replica has delivered a cold value that the
	// request needs. The request has had no effect, and Reason names the key.
	Unreadable bool
}

// ReshardProgress is the progress of a reshard.
type ReshardProgress struct {
	Phase  ReshardPhase
	Moved  uint64 // keys transferred to their new owners
	ToMove uint64 // total keys to transfer, as far as this node knows; at least Moved
}

// ReshardPhase is a phase of a reshard.
type ReshardPhase uint8

// The phases of a reshard. The zero value means that no slots are moving.
const (
	PhaseIdle     ReshardPhase = iota
	PhaseCopying               // the new owners fetch the data while the old ones serve
	PhaseSwitched              // the new owners serve; the last writes of the old ones are still in flight
)

// String returns the name of the phase in the HTTP API.
func (p ReshardPhase) String() string {
	names := [...]string{"idle", "copying", "switched"}
	return names[min(int(p), len(names)-1)]
}

// OutgoingMessage is an outgoing message, which the caller of Machine.Step must deliver to a peer. The network may
// lose, duplicate or reorder it.
type OutgoingMessage struct {
	To      string   // address
	After   Position // the shell must hold the message until the log is durable up to this position
	Message *wire.Message
}

// Record is a change to durable state: it sets Key to Value, or deletes Key if Value is empty. The records of one
// Step must be written atomically.
type Record struct{ Key, Value []byte }

// Load is a request to read durable records from disk. The machine sets their keys. The shell sets each Value to the
// stored one, or leaves it nil if the record is missing or unreadable, and returns the Load with InputLoaded.
//
// The shell must return each Load exactly once, in any order, and only to the Machine that made it. It may read any
// state of a record since the Step that made the Load.
//
// With the ID zero, the shell reports on its own that it has repaired its files. Records then has the keys of the
// records that are now in the lost form, if any.
type Load struct {
	ID      uint64
	Records []Record
}

// AcceptedWrite maps the dot (replica id and sequence number) of a new write to the request that caused it. It is used
// for logging, and by history checkers to identify writes whose outcome the client never learned. The write of
// a command is reported when the leader logs it, and may never be committed.
type AcceptedWrite struct {
	Dot     causal.Dot
	Life    view.IncarnationID // incarnation of the node that received the request from the client
	Request RequestID          // id of the request at that node
	// Made is set if the write belongs to an OpChange request or stores an idempotency record. It is the version that
	// was written, under a system key or a client's key. Request is then zero.
	Made *store.Version
}

// CollectedTombstone is a deletion whose tombstone was garbage collected. A history checker should attribute later
// reads that find nothing to this deletion.
type CollectedTombstone struct {
	Key   string
	Dot   causal.Dot
	Clock hlc.Time
}

// Output holds the effects of a Step. The caller owns it. Each Step resets it, so its contents are valid only until
// the next Step.
type Output struct {
	Sends     []OutgoingMessage
	Replies   []Response
	Accepted  []AcceptedWrite
	Collected []CollectedTombstone // tombstones that were dropped
	Probes    []Probe
	Logs      []string      // occasional informational messages for the operator, one sentence each
	Warnings  []string      // messages about a new Problem, or a removal that may lose writes
	Alarms    []string      // messages that require action by the operator
	Queued    bool          // the request is a command that this node leads, and normally runs after one round trip
	Lagging   bool          // this node has the problem ProblemLag, so clients should prefer others
	Forget    bool          // a new incarnation has begun: discard the records of all earlier Steps, but see SurvivesForget
	Records   []Record      // to be persisted atomically, at Position; empty if Volatile
	Loads     []Load        // reads to start now; the shell owns their Records, which stay valid after the next Step
	Position  Position      // position after this Step; unchanged if no durable state changed
	WakeAt    time.Duration // monotonic time of the next InputWake; never zero, and a time in the past means now

	text []byte // backing array for the tokens in Replies
}

// Immediately is the value of Output.WakeAt that requests another Step at once. It is not zero, because timers commonly
// treat zero as "not set".
const Immediately = time.Nanosecond

func (o *Output) reset() {
	clear(o.Sends)
	clear(o.Replies)
	clear(o.Records)
	clear(o.Collected)
	o.Sends = o.Sends[:0]
	o.Replies = o.Replies[:0]
	o.Accepted = o.Accepted[:0]
	o.Probes = o.Probes[:0]
	o.Records = o.Records[:0]
	o.Collected = o.Collected[:0]
	o.Loads = nil
	o.Logs = nil
	o.Warnings = nil
	o.Alarms = nil
	o.Queued = false
	o.Forget = false
	o.text = o.text[:0]
}

// addToView adds addresses to c.View, the list of initial members, and sorts it. It does not modify the original slice.
func (c *Config) addToView(addresses []string) {
	c.View = append(slices.Clone(c.View), addresses...)
	slices.Sort(c.View)
	c.View = slices.Compact(c.View)
}

// WithDefaults returns c with the default value in each unset field that has one. New applies the same defaults.
func (c Config) WithDefaults() Config {
	setDefault(&c.HeartbeatInterval, 500*time.Millisecond)
	setDefault(&c.SuspectAfter, 2*time.Second)
	setDefault(&c.DependencyWait, 20*time.Second)
	setDefault(&c.ForwardTimeout, 5*time.Second)
	setDefault(&c.RetryInterval, time.Second)
	setDefault(&c.AdministrationWait, 10*time.Second)
	setDefault(&c.ReshardPatience, 30*time.Second)
	setDefault(&c.MaxWaiting, 10_000)
	setDefault(&c.MaxWaitingBytes, 64<<20)
	setDefault(&c.MaxBuffered, 1024)
	setDefault(&c.MaxBufferedSize, 16<<20)
	setDefault(&c.ChunkBytes, 16<<10)
	setDefault(&c.RepeatWindow, 5*time.Minute)
	setDefault(&c.MaxSetBytes, 128<<10)
	setDefault(&c.CopyBytes, 2<<20)
	setDefault(&c.CopyPause, 15*time.Millisecond)
	setDefault(&c.MaxRelease, release.Formats)
	c.Limits = c.Limits.WithDefaults()
	return c
}

func setDefault[T time.Duration | int | release.Number](field *T, value T) {
	if *field <= 0 {
		*field = value
	}
}
