package view

import (
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/release"
	"github.com/sequitur-kv/sequitur/core/shard"
)

// Entry is an entry of the configuration log: a Request, Enter, Report, VoterRemoved, Expel, Seal, Upgrade, Locate,
// Restored, PartReport, AcceptRestore, Evict, Substitute, Proxy, Declare, Advance or BackedUp. An entry only records a
// request or an observation. Configuration.Apply computes the changes that follow.
type Entry interface {
	kind() byte
	append(buf []byte) []byte
	apply(c *pendingConfig) Outcome
}

// Operation is the operation of a Request: Invite, Remove, AddMember, StartReshard, Abort or Reconfigure.
type Operation interface {
	kind() byte
	append(buf []byte) []byte
	execute(c *pendingConfig) Outcome
}

// Request is an operation that a member proposes, usually for a client. It may be proposed repeatedly, and is applied
// once.
type Request struct {
	By        IncarnationID // the proposing member
	Number    uint64        // increasing and positive; an incarnation has one request in flight at a time
	Operation Operation
}

// Invite adds a member that has not joined yet.
type Invite struct{ Address string }

// Remove deletes a member, unless Remove.Refusal has a reason against that. A member that is up first hands over the
// writes that only it holds.
type Remove struct {
	Address string
	Down    []IncarnationID // sorted unreachable incarnations; one of these is deleted without handover
}

// AddMember assigns a shard to a member that has none.
type AddMember struct {
	Address string
	Shard   shard.ID
	Down    []IncarnationID // sorted unreachable incarnations, which cannot be given a shard
}

// StartReshard redistributes the slots and all members over Count shards. With the current count, it rebalances them.
type StartReshard struct {
	Count int
	Up    []string // sorted addresses of the reachable members, which the switch waits for
}

// Abort is the operation that rolls back a reshard, if that reshard is still copying data. Started is the log index at
// which the reshard started.
type Abort struct{ Started uint64 }

// Enter is the log entry with which a node joins: it states that the given incarnation was seen at an address. That
// incarnation becomes a member, or replaces the previous one at that address.
type Enter struct {
	Address string
	Life    IncarnationID
	Instead IncarnationID // the incarnation to replace, or zero; the entry is ignored if another one is there
}

// Report is the log entry in which a node reports the writes that it has on disk, and the state transfers that it has
// completed.
type Report struct {
	Life   IncarnationID
	Epoch  uint64             // the epoch that it had applied
	Sealed []causal.Dot       // last write of each of its closed replica ids, sorted; Seq is 0 if there is none
	Ready  []causal.ReplicaID // its sorted replica ids that have completed a valid full state transfer
	Have   causal.Coverage    // its applied vector, including its own writes
}

// VoterRemoved is the log entry which records that a leaving member has been removed from the Raft voters. The member
// must not be removed from the cluster before that: a quorum may need its vote, and a removed member does not vote.
type VoterRemoved struct{ Life IncarnationID }

// Expel removes a leaving incarnation without waiting for its handover, for example because it has been silent for
// too long, or a proxy whose member has returned. Writes that only it holds are lost.
type Expel struct{ Life IncarnationID }

const (
	entryVersion = 1

	kindInvite    = 1
	kindRemove    = 2
	kindAddMember = 3
	kindReshard   = 4
	kindAbort     = 5
	kindEnter     = 6
	kindReport    = 7
	kindUnseat    = 8
	kindExpel     = 9
	kindSeal      = 10
	kindUpgrade   = 11
	kindLocate    = 12
	kindRestored  = 13

	kindPartReport    = 14
	kindAcceptRestore = 15
	kindEvict         = 16
	kindSubstitute    = 17

	kindProxy        = 18
	kindReconfigure  = 19
	kindAdvance      = 20
	kindDeclare      = 21
	kindLocateOnHost = 22
	kindBackedUp     = 23
)

func (o Invite) kind() byte       { return kindInvite }
func (o Remove) kind() byte       { return kindRemove }
func (o AddMember) kind() byte    { return kindAddMember }
func (o StartReshard) kind() byte { return kindReshard }
func (o Abort) kind() byte        { return kindAbort }
func (e Request) kind() byte      { return e.Operation.kind() }
func (e Enter) kind() byte        { return kindEnter }
func (e Report) kind() byte       { return kindReport }
func (e VoterRemoved) kind() byte { return kindUnseat }
func (e Expel) kind() byte        { return kindExpel }
func (e Seal) kind() byte         { return kindSeal }
func (e Upgrade) kind() byte      { return kindUpgrade }
func (e Restored) kind() byte     { return kindRestored }
func (e Evict) kind() byte        { return kindEvict }
func (e Substitute) kind() byte   { return kindSubstitute }
func (e Proxy) kind() byte        { return kindProxy }
func (o Reconfigure) kind() byte  { return kindReconfigure }
func (e Advance) kind() byte      { return kindAdvance }
func (e Declare) kind() byte      { return kindDeclare }

func (e Locate) kind() byte {
	if e.Host != "" {
		return kindLocateOnHost
	}
	return kindLocate
}

// AppendEntry appends the canonical encoding of e.
func AppendEntry(buf []byte, e Entry) []byte { return e.append(append(buf, entryVersion, e.kind())) }

// ReadEntry decodes the output of AppendEntry. If the input is not an entry of this version, it fails the reader and
// returns nil.
func ReadEntry(r *codec.Reader) Entry {
	if r.Byte() != entryVersion {
		r.Fail()
	}
	var e Entry
	switch kind := r.Byte(); kind {
	case kindEnter:
		e = Enter{Address: r.String(), Life: IncarnationID(r.Fixed64()), Instead: IncarnationID(r.Fixed64())}
	case kindProxy:
		e = Proxy{Address: r.String(), Life: IncarnationID(r.Fixed64()), After: IncarnationID(r.Fixed64())}
	case kindUnseat:
		e = VoterRemoved{Life: IncarnationID(r.Fixed64())}
	case kindExpel:
		e = Expel{Life: IncarnationID(r.Fixed64())}
	case kindSeal:
		e = Seal{Final: causal.Dot{Replica: readReplica(r), Seq: r.Uint()}, Time: hlc.Time(r.Uint())}
	case kindUpgrade:
		e = Upgrade{Release: readRelease(r), Epoch: r.Uint(), Time: hlc.Time(r.Uint())}
	case kindRestored:
		e = Restored{Life: IncarnationID(r.Fixed64())}
	case kindPartReport:
		e = PartReport{Life: IncarnationID(r.Fixed64()), Part: ReadBackupPart(r), Imported: r.Bool()}
	case kindAcceptRestore:
		e = AcceptRestore{Backup: r.Fixed64()}
	case kindLocate, kindLocateOnHost:
		e = readLocate(r, kind)
	case kindEvict:
		e = Evict{Life: IncarnationID(r.Fixed64()), Epoch: r.Uint(), Down: readIncarnations(r)}
	case kindSubstitute:
		e = Substitute{Spare: IncarnationID(r.Fixed64()), For: IncarnationID(r.Fixed64()), Epoch: r.Uint()}
	case kindAdvance:
		e = Advance{Epoch: r.Uint(), Step: readStep(r), Seen: readObservations(r)}
	case kindDeclare:
		e = Declare{ReplicaCount: int(r.UintMax(MaxReplicaCount))}
	case kindBackedUp:
		e = BackedUp{Time: hlc.Time(r.Uint()), Instead: hlc.Time(r.Uint())}
	case kindReport:
		e = readReport(r)
	default:
		e = Request{By: IncarnationID(r.Fixed64()), Number: r.Uint(), Operation: readOperation(r, kind)}
	}
	if r.Err() != nil {
		return nil
	}
	return e
}

func readOperation(r *codec.Reader, kind byte) Operation {
	switch kind {
	case kindInvite:
		return Invite{Address: r.String()}
	case kindRemove:
		return Remove{Address: r.String(), Down: readIncarnations(r)}
	case kindAddMember:
		return AddMember{Address: r.String(), Shard: shard.ID(r.UintMax(1<<32 - 1)), Down: readIncarnations(r)}
	case kindReshard:
		o := StartReshard{Count: int(r.UintMax(1<<31 - 1)), Up: r.Strings()}
		if !isStrictlyAscending(o.Up, func(a, b *string) bool { return *a < *b }) {
			r.Fail()
		}
		return o
	case kindReconfigure:
		return Reconfigure{Change: ReadChange(r), Seen: readObservations(r)}
	case kindAbort:
		return Abort{Started: r.Uint()}
	default:
		r.Fail()
		return nil
	}
}

func (e Request) append(buf []byte) []byte {
	buf = codec.AppendFixed64(buf, uint64(e.By))
	buf = codec.AppendUint(buf, e.Number)
	return e.Operation.append(buf)
}

func (o Invite) append(buf []byte) []byte { return codec.AppendString(buf, o.Address) }

func (o Remove) append(buf []byte) []byte {
	return appendIncarnations(codec.AppendString(buf, o.Address), o.Down)
}

func (o AddMember) append(buf []byte) []byte {
	buf = codec.AppendUint(codec.AppendString(buf, o.Address), uint64(o.Shard))
	return appendIncarnations(buf, o.Down)
}

func (o StartReshard) append(buf []byte) []byte {
	buf = codec.AppendUint(buf, uint64(o.Count))
	return codec.AppendStrings(buf, o.Up)
}

func (o Abort) append(buf []byte) []byte { return codec.AppendUint(buf, o.Started) }

func (e Enter) append(buf []byte) []byte {
	buf = codec.AppendString(buf, e.Address)
	buf = codec.AppendFixed64(buf, uint64(e.Life))
	return codec.AppendFixed64(buf, uint64(e.Instead))
}

func (e Proxy) append(buf []byte) []byte {
	return Enter{Address: e.Address, Life: e.Life, Instead: e.After}.append(buf)
}

func (e VoterRemoved) append(buf []byte) []byte { return codec.AppendFixed64(buf, uint64(e.Life)) }

func (e Expel) append(buf []byte) []byte { return codec.AppendFixed64(buf, uint64(e.Life)) }

func (e Seal) append(buf []byte) []byte {
	return codec.AppendUint(codec.AppendUint(codec.AppendUint(buf, uint64(e.Final.Replica)), e.Final.Seq), uint64(e.Time))
}

func (e Upgrade) append(buf []byte) []byte {
	return codec.AppendUint(codec.AppendUint(codec.AppendUint(buf, uint64(e.Release)), e.Epoch), uint64(e.Time))
}

func (e Restored) append(buf []byte) []byte { return codec.AppendFixed64(buf, uint64(e.Life)) }

func (e Locate) append(buf []byte) []byte {
	buf = AppendLocation(codec.AppendFixed64(buf, uint64(e.Life)), e.Location)
	if e.Host != "" {
		buf = codec.AppendString(buf, e.Host)
	}
	return buf
}

func readLocate(r *codec.Reader, kind byte) Locate {
	e := Locate{Life: IncarnationID(r.Fixed64()), Location: ReadLocation(r)}
	if kind == kindLocateOnHost {
		e.Host = r.String()
	}
	if e.kind() != kind {
		r.Fail()
	}
	return e
}

func (e Evict) append(buf []byte) []byte {
	return appendIncarnations(codec.AppendUint(codec.AppendFixed64(buf, uint64(e.Life)), e.Epoch), e.Down)
}

func (e Substitute) append(buf []byte) []byte {
	return codec.AppendUint(codec.AppendFixed64(codec.AppendFixed64(buf, uint64(e.Spare)), uint64(e.For)), e.Epoch)
}

func (o Reconfigure) append(buf []byte) []byte {
	return appendObservations(AppendChange(buf, o.Change), o.Seen)
}

func (e Declare) append(buf []byte) []byte { return codec.AppendUint(buf, uint64(e.ReplicaCount)) }

func (e Advance) append(buf []byte) []byte {
	buf = codec.AppendUint(buf, e.Epoch)
	buf = codec.AppendString(buf, string(e.Step.Kind))
	buf = codec.AppendString(buf, e.Step.Member)
	buf = codec.AppendUint(buf, uint64(e.Step.Shard))
	return appendObservations(buf, e.Seen)
}

func readStep(r *codec.Reader) Step {
	return Step{Kind: StepKind(r.String()), Member: r.String(), Shard: shard.ID(r.UintMax(shard.MaxShards))}
}

func (e Report) append(buf []byte) []byte {
	buf = codec.AppendFixed64(buf, uint64(e.Life))
	buf = codec.AppendUint(buf, e.Epoch)
	buf = causal.AppendVector(buf, e.Sealed) // ReadVector would reject a Seq of zero
	buf = appendReplicas(buf, e.Ready)
	return causal.AppendCoverage(buf, e.Have)
}

func readReport(r *codec.Reader) Report {
	e := Report{Life: IncarnationID(r.Fixed64()), Epoch: r.Uint()}
	last := causal.ReplicaID(0)
	for n := r.Count(2); n > 0 && r.Err() == nil; n-- {
		last = readNextReplica(r, last)
		e.Sealed = append(e.Sealed, causal.Dot{Replica: last, Seq: r.Uint()})
	}
	e.Ready = readReplicas(r)
	e.Have = causal.ReadCoverage(r)
	return e
}

func appendIncarnations(buf []byte, incarnations []IncarnationID) []byte {
	buf = codec.AppendUint(buf, uint64(len(incarnations)))
	for _, incarnation := range incarnations {
		buf = codec.AppendFixed64(buf, uint64(incarnation))
	}
	return buf
}

// readIncarnations reads a strictly ascending list of incarnations.
func readIncarnations(r *codec.Reader) (incarnations []IncarnationID) {
	for n := r.Count(8); n > 0; n-- {
		incarnation := IncarnationID(r.Fixed64())
		if k := len(incarnations); k > 0 && incarnations[k-1] >= incarnation {
			r.Fail()
		}
		incarnations = append(incarnations, incarnation)
	}
	return incarnations
}

// appendReplicas appends ascending replica ids, delta-encoded.
func appendReplicas(buf []byte, replicas []causal.ReplicaID) []byte {
	buf = codec.AppendUint(buf, uint64(len(replicas)))
	last := causal.ReplicaID(0)
	for _, replica := range replicas {
		buf = codec.AppendUint(buf, uint64(replica-last))
		last = replica
	}
	return buf
}

func readReplicas(r *codec.Reader) (replicas []causal.ReplicaID) {
	last := causal.ReplicaID(0)
	for n := r.Count(1); n > 0 && r.Err() == nil; n-- {
		last = readNextReplica(r, last)
		replicas = append(replicas, last)
	}
	return replicas
}

// readNextReplica reads a replica id encoded as its positive difference from last.
func readNextReplica(r *codec.Reader, last causal.ReplicaID) causal.ReplicaID {
	step := r.UintMax(1<<32 - 1 - uint64(last))
	if step == 0 {
		r.Fail()
	}
	return last + causal.ReplicaID(step)
}

func readReplica(r *codec.Reader) causal.ReplicaID { return causal.ReplicaID(r.UintMax(1<<32 - 1)) }

func readRelease(r *codec.Reader) release.Number { return release.Number(r.UintMax(1<<32 - 1)) }
