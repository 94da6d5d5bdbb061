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

// Op is the operation of a request. The zero value is invalid.
type Op uint8

// The operations. A node forwards OpGet, OpPut, OpDelete, OpKeyCount and OpList to an owner of the shard.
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
	OpReshard      // change the number of shards
	OpProgress     // progress of a reshard
	OpList         // some keys of a shard: see Listing
)

// The operations of atomic writes. The two numbers before OpChange are retired.
const (
	OpChange Op = OpList + 3 + iota // a Write, which the receiving node turns into OpStep requests
	OpStep                          // between nodes only: a hidden.Step
)

// Operations added in 0.7.0. Their value is a view.Change. They are never forwarded.
const (
	OpPreview     Op = OpStep + 1 + iota // the plan for a change, which is not made
	OpReconfigure                        // remove members or set the replica count, without waiting for the replicas to move
)

// OpBackedUp proposes the view.BackedUp entry in its value, and does not wait for the result. It is never forwarded.
const OpBackedUp = OpReconfigure + 1

// Writes reports whether the operation modifies a key.
func (o Op) Writes() bool { return o == OpPut || o == OpDelete || o == OpChange || o == OpStep }

// AppliesToKey reports whether the operation applies to the request's Key.
func (o Op) AppliesToKey() bool { return o == OpGet || o.Writes() && o != OpChange }

// IsCausallyConsistent reports whether the operation is causally consistent: it waits for the writes in the client's
// token, and returns a new token.
func (o Op) IsCausallyConsistent() bool { return o.AppliesToKey() || o == OpList || o == OpChange }

// IsAdministrative reports whether the operation changes the membership or the shards.
func (o Op) IsAdministrative() bool { return o >= OpInvite && o <= OpReshard || o == OpReconfigure }

// String returns the name of the operation as in the HTTP API.
func (o Op) String() string {
	names := [...]string{"invalid", "GET", "PUT", "DELETE", "key count", "view", "shard ids", "node shard", "shard members",
		"add to view", "delete from view", "add member", "reshard", "reshard progress", "list", "invalid", "invalid", "POST", "step",
		"preview", "reconfigure", "backed up"}
	if o > OpBackedUp {
		o = 0
	}
	return names[o]
}

// Status is the result of a request. The zero value is invalid.
type Status uint8

// The statuses.
const (
	StatusFound     Status = iota + 1 // read: Value
	StatusNotFound                    // read or deletion of a key that does not exist
	StatusCreated                     // written; the key did not exist
	StatusReplaced                    // written over a value
	StatusDeleted                     // deleted
	StatusAnswered                    // any other operation succeeded
	StatusWaiting                     // between nodes only: waiting for dependencies; the final reply follows
	StatusUncovered                   // not for clients: the replica lacks a read's dependencies, or a watch's tombstones
	StatusMoved                       // between nodes only: not executed; the target is not an owner in its newer configuration

	// With the following statuses, the request had no effect and never will.
	StatusBadToken    // the causal-metadata is not from this cluster; see Reason
	StatusUnsatisfied // dependencies did not arrive in time
	StatusShardDown   // every owner is known to be down
	StatusOverloaded  // too many requests are waiting
	StatusForming     // the cluster has not bootstrapped, the node is stopping, or a value is unreadable; see Reason
	StatusRefused     // this node cannot serve; see Reason
	StatusNoShard     // unknown shard, or this node has none
	StatusNoAnswer    // no owner responded to a read in time
	StatusDeclined    // the configuration log declined an administrative request; see Outcome
	StatusNoMajority  // no majority was reachable; Reason names the missing members
	StatusRolledBack  // a reshard stalled or lost a needed node, or an added member was reassigned or ended

	// With the following two statuses, the request may have taken effect, or may do so later.
	StatusUnknown
	StatusUnfinished // an administrative request is decided, but did not complete in time

	// StatusFull means that the write had no effect and never will, because the disks of all usable owners are full,
	// or an owner's memory is. Reason names the nodes. Between nodes, a StatusFull without a Reason gives no such
	// guarantee, because the rejection could not be persisted.
	StatusFull

	// StatusUnconfirmed means that a write took effect, but fewer replicas than requested are known to have it. It is
	// never sent between nodes.
	StatusUnconfirmed

	// StatusUnmet means that the condition of a write did not hold. The response has the key's current value, if any.
	StatusUnmet

	// The following statuses also guarantee that the request had no effect. They apply only to an OpChange and to the
	// OpStep requests that carry it out. Reason has the details.
	StatusUnfit   // the key's value has the wrong type or size for Add, Amend or Previous. Never between nodes
	StatusReused  // the idempotency key belongs to a different write
	StatusTooOld  // the request needs a later release than the cluster's minimum; never sent between nodes
	StatusBusy    // another transaction has locked a key
	StatusInvalid // the Write is malformed, or contradicts itself

	// StatusLate means that a call on a stream came after its deadline, and has no record. This request had no effect,
	// but another copy of it may have had one. Clock is the time from which a new deadline can count, or zero if the
	// node accepts no deadlines yet.
	StatusLate
	statusEnd
)

// String names the status in a word or two.
func (s Status) String() string {
	names := [...]string{
		"invalid", "found", "not found", "created", "replaced", "deleted", "answered", "waiting", "uncovered", "moved",
		"bad token", "unsatisfied", "shard down", "overloaded", "forming", "refused", "no shard", "no answer",
		"declined", "no majority", "rolled back", "outcome unknown", "unfinished", "disk full", "unconfirmed",
		"condition not met", "unfit", "id reused", "earlier release", "busy", "invalid write", "late",
	}
	return names[min(int(s), len(names)-1)]
}

// Succeeded reports whether the request succeeded. StatusNotFound counts as success.
func (s Status) Succeeded() bool { return s >= StatusFound && s <= StatusAnswered }

// RevealsState reports whether the response reveals the key's state, which makes that state a causal dependency of the
// client.
func (s Status) RevealsState() bool {
	return s.Succeeded() || s == StatusUnconfirmed || s == StatusUnmet || s == StatusUnfit
}

// Forward passes a client's request to a replica of the key's shard. A replica that lacks the causal dependencies of a
// read also uses it to pass that read to another replica. The sender's incarnation, Counter and the target's
// incarnation identify it uniquely, and a target executes it at most once.
type Forward struct {
	Counter uint64 // never reused by an incarnation, even after a crash
	Request uint64 // the sender's id for the client request, for logs and histories
	Final   bool   // the target must not wait for missing dependencies
	Op      Op
	Key     string
	Value   []byte   // OpPut: the value; OpList: a Listing
	Shard   shard.ID // OpKeyCount, OpList
	Context causal.Context
	Time    hlc.Time           // original timestamp of a write restored from a backup; else zero
	Guarded bool               // that write is guarded; needs release.Guards
	TTL     uint32             // OpPut: see store.Version
	Sent    Stamp              // writes: the sender's estimate of the target's clock at the time of sending; zero if unknown
	If      Condition          // OpGet: Asked marks a quorum read
	Client  view.IncarnationID // conditional writes: the node that the client contacted, unless it is the sender
}

func (*Forward) kind() kind { return kindForward }

func (b *Forward) append(buf []byte) []byte {
	buf = codec.AppendUint(buf, b.Counter)
	buf = codec.AppendUint(buf, b.Request)
	buf = appendFlags(buf, b.Final, b.Guarded)
	buf = append(buf, byte(b.Op))
	buf = codec.AppendString(buf, b.Key)
	buf = codec.AppendBytes(buf, b.Value)
	buf = codec.AppendUint(buf, uint64(b.Shard))
	buf = causal.AppendContext(buf, b.Context)
	buf = codec.AppendUint(buf, uint64(b.Time))
	buf = codec.AppendUint(buf, uint64(b.Sent))
	buf = codec.AppendUint(buf, uint64(b.TTL))
	if buf = codec.AppendBool(buf, b.If.Asked); b.If.Asked {
		buf = codec.AppendFixed64(AppendCondition(buf, &b.If), uint64(b.Client))
	}
	return buf
}

func (b *Forward) read(r *codec.Reader) {
	b.Counter, b.Request = r.Uint(), r.Uint()
	b.Final, b.Guarded = readFlags(r)
	b.Op = Op(r.Byte())
	b.Key = r.String()
	b.Value = bytes.Clone(r.Bytes())
	b.Shard, b.Context, b.Time = shard.ID(r.UintMax(math.MaxUint32)), causal.ReadContext(r, nil), hlc.Time(r.Uint())
	b.Sent, b.TTL = readStamp(r), uint32(r.UintMax(math.MaxUint32))
	if r.Bool() {
		b.If, b.Client = ReadCondition(r), view.IncarnationID(r.Fixed64())
	}
	if !b.isValid() {
		r.Fail()
	}
}

// isValid reports whether the operation can be forwarded, and whether the fields that are set apply to it.
func (b *Forward) isValid() bool {
	return b.Op.Writes() && b.Op != OpChange || (b.Op == OpGet || (b.Op == OpKeyCount || b.Op == OpList) && !b.If.Asked) && b.Time == 0
}

// Reply is the response to a Forward. Counter and the incarnations in the message header identify the Forward.
type Reply struct {
	Counter uint64
	Status  Status
	Value   []byte
	Context causal.Packed // causal context of the request and the version read or written, without retired replicas
	Clock   hlc.Time      // timestamp of that version
	Dot     causal.Dot
	Count   uint64   // OpKeyCount, or see MarkUnreadable and MarkCommitted
	Reason  string   // empty for StatusAnswered
	Have    []byte   // OpList: a vector that the returned keys cover, encoded by causal.AppendVector
	Expires hlc.Time // expiry time of the version; zero if it does not expire
}

// MarkUnreadable marks a reply with StatusForming as the failure to read a cold value. Earlier releases ignore the mark,
// whereas they could not decode a new status.
func (b *Reply) MarkUnreadable() { b.Count = 1 }

// IsUnreadable reports whether the request has failed because a cold value is unreadable.
func (b *Reply) IsUnreadable() bool { return b.Status == StatusForming && b.Count == 1 }

// MarkCommitted marks the result of a write as that of a command. Its sender may have requested a plain write.
func (b *Reply) MarkCommitted() { b.Count = 1 }

// IsCommitted reports whether the reply, which must be to a write, has that mark.
func (b *Reply) IsCommitted() bool { return b.Status.RevealsState() && b.Count == 1 }

func (*Reply) kind() kind { return kindReply }

func (b *Reply) append(buf []byte) []byte {
	return b.appendAfterValue(append(b.appendBeforeValue(buf), b.Value...))
}

func (b *Reply) appendBeforeValue(buf []byte) []byte {
	buf = codec.AppendUint(buf, b.Counter)
	buf = append(buf, byte(b.Status))
	return codec.AppendUint(buf, uint64(len(b.Value)))
}

func (b *Reply) appendAfterValue(buf []byte) []byte {
	buf = causal.AppendPacked(buf, b.Context)
	buf = codec.AppendUint(buf, uint64(b.Clock))
	buf = appendDot(buf, b.Dot)
	buf = codec.AppendUint(buf, b.Count)
	buf = codec.AppendString(buf, b.Reason)
	buf = codec.AppendBytes(buf, b.Have)
	return codec.AppendUint(buf, uint64(b.Expires))
}

func (b *Reply) read(r *codec.Reader) {
	b.readShared(r)
	b.Value = bytes.Clone(b.Value)
}

// readShared is like read, but Value points into the input.
func (b *Reply) readShared(r *codec.Reader) {
	b.Counter = r.Uint()
	b.Status = Status(r.Byte())
	b.Value = r.Bytes()
	b.Context = causal.ReadPacked(r)
	b.Clock = hlc.Time(r.Uint())
	b.Dot = readDot(r)
	b.Count = r.Uint()
	b.Reason = r.String()
	b.Have = bytes.Clone(r.Bytes())
	b.Expires = hlc.Time(r.Uint())
	if b.Status == 0 || b.Status == StatusUnconfirmed || b.Status == StatusUnfit || b.Status == StatusTooOld || b.Status >= statusEnd {
		r.Fail()
	}
}
