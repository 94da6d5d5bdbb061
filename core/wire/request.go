package wire

import (
	"bytes"
	"math"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/view"
)

// Op is what a request asks for. The zero value is invalid.
type Op uint8

// The operations. Those on keys, the key count and the list are forwarded to an owner.
const (
	OpGet Op = iota + 1
	OpPut
	OpDelete
	OpKeyCount     // live keys of a shard
	OpView         // members that are up
	OpShardIDs     // all shards
	OpNodeShard    // the shard of this node
	OpShardMembers // members assigned to a shard, up or down
	OpInvite       // add a member to the view
	OpRemove       // delete a member from the view
	OpAddMember    // assign a member to a shard
	OpReshard      // another number of shards
	OpProgress     // how far a reshard has come
	OpList         // some keys of a shard: see Listing
)

// The operations since 0.4.0. The two numbers before them are those of disguise.go.
const (
	OpChange Op = OpList + 3 + iota // a Write. The node that is asked makes steps of it
	OpStep                          // between nodes only: a Step
)

// Writes tells whether the operation changes a key.
func (o Op) Writes() bool { return o == OpPut || o == OpDelete || o == OpChange || o == OpStep }

// OnKey tells whether the operation names a key.
func (o Op) OnKey() bool { return o == OpGet || o.Writes() && o != OpChange }

// Follows tells whether the operation follows what its client has seen, and tells what it has met.
func (o Op) Follows() bool { return o.OnKey() || o == OpList || o == OpChange }

// Administers tells whether the operation changes who belongs to the store or who owns what.
func (o Op) Administers() bool { return o >= OpInvite && o <= OpReshard }

// String is the name of the operation as in the HTTP API.
func (o Op) String() string {
	names := [...]string{"invalid", "GET", "PUT", "DELETE", "key count", "view", "shard ids", "node shard", "shard members",
		"add to view", "delete from view", "add member", "reshard", "reshard progress", "list", "invalid", "invalid", "POST", "step"}
	if o > OpStep {
		o = 0
	}
	return names[o]
}

// Status is how a request ended. The zero value is invalid.
type Status uint8

// The ways a request can end.
const (
	StatusFound     Status = iota + 1 // read: Value
	StatusNotFound                    // read or deletion of a key that does not exist
	StatusCreated                     // written; the key did not exist
	StatusReplaced                    // written over a value
	StatusDeleted                     // deleted
	StatusAnswered                    // any other question: its answer
	StatusWaiting                     // between nodes only: the request waits for its dependencies, the answer follows
	StatusUncovered                   // never to clients: a proxied read needs what this replica has not got either; deletions were forgotten that somebody lacks who asks for changes
	StatusMoved                       // between nodes only: not run here, this node is no owner in its newer configuration

	// Nothing happened, and nothing will.
	StatusBadToken    // the causal-metadata is not from this store; Reason says more
	StatusUnsatisfied // dependencies did not arrive in time
	StatusShardDown   // every owner is known to be down
	StatusOverloaded  // too many requests wait already
	StatusForming     // the store is not formed; Reason says what is missing
	StatusRefused     // this node cannot serve; Reason says why
	StatusNoShard     // unknown shard, or this node has none
	StatusNoAnswer    // a read: no owner answered in time
	StatusDeclined    // an administrative request that the configuration log declined: Outcome says why
	StatusNoMajority  // an administrative request that was not decided: Reason says who is missing
	StatusRolledBack  // a reshard that made no progress, or lost a node that it needs; an added member that was placed anew or ended

	// Something that may have taken effect, or may yet.
	StatusUnknown
	StatusUnfinished // an administrative request that is decided and takes longer than the request may wait

	// StatusFull tells a client that nothing happened and nothing will, since the disks of those who could write
	// it down are full, or the memory of an owner: Reason says whose. Between nodes it promises nothing without a
	// reason: it could not be put on record.
	StatusFull

	// StatusUnconfirmed is that of a write which took effect, though fewer replicas are known to have it than its client wants.
	// Never between nodes.
	StatusUnconfirmed

	// StatusUnmet is that of a conditional write that was not made: the key has another value, which comes along, or none.
	StatusUnmet

	// More ways in which nothing happened, and nothing will. Only an OpChange or its steps end so; Reason says more.
	StatusUnfit   // the value of a key is none that can be added to, or amended. Never between nodes
	StatusReused  // the id is that of another write
	StatusTooOld  // a member runs a release that knows no such write. Never between nodes
	StatusBusy    // other writes of several keys hold a key
	StatusInvalid // the Write is malformed, or contradicts itself
	statusEnd
)

// String names the status in a word or two.
func (s Status) String() string {
	names := [...]string{
		"invalid", "found", "not found", "created", "replaced", "deleted", "answered", "waiting", "uncovered", "moved",
		"bad token", "unsatisfied", "shard down", "overloaded", "forming", "refused", "no shard", "no answer", "declined", "no majority", "rolled back", "outcome unknown", "unfinished", "disk full", "unconfirmed", "condition not met",
		"unfit", "id reused", "earlier release", "busy", "invalid write",
	}
	return names[min(int(s), len(names)-1)]
}

// Succeeded tells whether the request did what it asked for, or learned for certain that there is
// nothing to read or delete.
func (s Status) Succeeded() bool { return s >= StatusFound && s <= StatusAnswered }

// Tells tells whether the answer shows what the key has, so that its client depends on that.
func (s Status) Tells() bool {
	return s.Succeeded() || s == StatusUnconfirmed || s == StatusUnmet || s == StatusUnfit
}

// Forward hands a client's request to an owner, or a read to a sibling. The triple of the sender's
// life, Counter and the target's life names it for ever: a target executes it at most once.
type Forward struct {
	Counter uint64 // never used twice by a life, crashes included
	Request uint64 // the client's request at the sender, for logs and histories
	Final   bool   // the target answers from what it has, or not at all
	Op      Op
	Key     string
	Value   []byte   // OpPut: the value; OpList: a Listing
	Shard   shard.ID // OpKeyCount, OpList
	Context causal.Context
	Time    hlc.Time // of a write that is repeated from a backup; else zero
	TTL     uint32   // OpPut: see store.Version
	Sent    Stamp    // of a write: when it was sent, by the clock of the target; zero: not known
	If      Condition
	Client  view.LifeID // of a write with a condition: who got it from its client, if that is not the sender; else zero
}

func (*Forward) kind() kind { return kindForward }

func (b *Forward) append(buf []byte) []byte {
	buf = b.appendRequest(buf)
	buf = codec.AppendUint(buf, uint64(b.Sent))
	buf = codec.AppendUint(buf, uint64(b.TTL))
	if buf = codec.AppendBool(buf, b.If.Asked); b.If.Asked {
		buf = codec.AppendFixed64(AppendCondition(buf, &b.If), uint64(b.Client))
	}
	return buf
}

// appendRequest appends the fields that every release knows.
func (b *Forward) appendRequest(buf []byte) []byte {
	buf = codec.AppendUint(buf, b.Counter)
	buf = codec.AppendUint(buf, b.Request)
	buf = codec.AppendBool(buf, b.Final)
	buf = append(buf, byte(b.Op))
	buf = codec.AppendString(buf, b.Key)
	buf = codec.AppendBytes(buf, b.Value)
	buf = codec.AppendUint(buf, uint64(b.Shard))
	buf = causal.AppendContext(buf, b.Context)
	return codec.AppendUint(buf, uint64(b.Time))
}

func (b *Forward) read(r *codec.Reader) {
	b.readRequest(r)
	b.Sent, b.TTL = readStamp(r), uint32(r.UintMax(math.MaxUint32))
	if r.Bool() {
		b.If, b.Client = ReadCondition(r), view.LifeID(r.Fixed64())
	}
	if !b.isValid() {
		r.Fail()
	}
}

func (b *Forward) readRequest(r *codec.Reader) {
	b.Counter, b.Request, b.Final, b.Op = r.Uint(), r.Uint(), r.Bool(), Op(r.Byte())
	b.Key = r.String()
	b.Value = bytes.Clone(r.Bytes())
	b.Shard, b.Context, b.Time = shard.ID(r.UintMax(math.MaxUint32)), causal.ReadContext(r, nil), hlc.Time(r.Uint())
}

// isValid tells whether the operation is one that is forwarded, and has a use for the fields that are set.
func (b *Forward) isValid() bool {
	return b.Op.Writes() && b.Op != OpChange || (b.Op == OpGet || b.Op == OpKeyCount || b.Op == OpList) && !b.If.Asked && b.Time == 0
}

// Reply answers a Forward; with the lives in the message's header it repeats the triple.
type Reply struct {
	Counter uint64
	Status  Status
	Value   []byte
	Context causal.Packed // of the request and the version read or written; without what had retired at its epoch
	Clock   hlc.Time      // of that version
	Dot     causal.Dot
	Count   uint64   // OpKeyCount; in the form of 0.3.0 also Expires
	Reason  string   // StatusAnswered has none
	Have    []byte   // OpList: the vector that the keys are at least of, as causal.AppendVector has it
	Expires hlc.Time // of the version; zero if it does not expire
}

func (*Reply) kind() kind { return kindReply }

func (b *Reply) append(buf []byte) []byte {
	return codec.AppendUint(codec.AppendBytes(b.appendResult(buf), b.Have), uint64(b.Expires))
}

// appendResult appends the fields that every release knows.
func (b *Reply) appendResult(buf []byte) []byte {
	buf = codec.AppendUint(buf, b.Counter)
	buf = append(buf, byte(b.Status))
	buf = codec.AppendBytes(buf, b.Value)
	buf = causal.AppendPacked(buf, b.Context)
	buf = codec.AppendUint(buf, uint64(b.Clock))
	buf = appendDot(buf, b.Dot)
	buf = codec.AppendUint(buf, b.Count)
	return codec.AppendString(buf, b.Reason)
}

func (b *Reply) read(r *codec.Reader) {
	b.readResult(r)
	b.Have, b.Expires = bytes.Clone(r.Bytes()), hlc.Time(r.Uint())
}

func (b *Reply) readResult(r *codec.Reader) {
	b.Counter = r.Uint()
	b.Status = Status(r.Byte())
	b.Value = bytes.Clone(r.Bytes())
	b.Context = causal.ReadPacked(r)
	b.Clock, b.Dot, b.Count, b.Reason = hlc.Time(r.Uint()), readDot(r), r.Uint(), r.String()
	if b.Status == 0 || b.Status == StatusUnconfirmed || b.Status == StatusUnfit || b.Status == StatusTooOld || b.Status >= statusEnd {
		r.Fail()
	}
}
