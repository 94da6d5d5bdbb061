package hidden

import (
	"math"

	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// Kind is the operation of a Step. The zero value is invalid.
type Kind uint8

// The kinds of steps. The reply to the first two is a wire.Outcome with one effect.
const (
	Apply   Kind = iota + 1 // applies Change to its key
	Prepare                 // stores Change as an intent
	Decide                  // on a decision's key: records Proposal unless a decision exists, and returns the decision
	Settle                  // on a key with an intent: writes the key if the attempt committed, and deletes the intent
	Finish                  // on a commit's key, once its intents are gone: lets it expire

	// The remaining kinds always go through a shard's log, and need all their keys in that shard.
	Transact // applies Changes atomically, and returns the decision
	Lock     // stores Changes as intents, and returns a wire.Outcome
	Resolve  // like Settle, for the intents that Lock has stored on Keys
	Read     // reads Keys, and returns a wire.ListingPart and a Reading. It travels as an OpGet
	Commit   // like Transact, for an attempt that has locked its other keys in one other shard
	Release  // lets the records of Releases expire at Deadline; from release 0.7.0 on
)

// Step is a request to an owner that executes one phase of a wire.Write. It is the value of an OpStep.
type Step struct {
	Kind   Kind
	Change wire.Change // Apply, Prepare

	Changes []wire.Change // Transact, Lock, Commit
	Keys    []string      // Resolve, Read
	Query   Query         // Read

	// A Commit has the following fields like a Transact.
	ID     ID     // Apply, Transact; Decide with a Call
	Print  uint32 // Apply, Transact
	Digest Digest // Apply, Transact
	Brief  bool   // Apply, Transact: the record is kept for a short time, since no application has chosen its ID
	OldID  ID     // Apply, with a Digest: the ID that release 0.4.0 gave the write, if that differs
	Sender Sender // Apply, Transact, Decide: with an idempotency key

	// KnowsStreams is set in a brief Apply, Transact or Decide, because release 0.7.0 requires it.
	// Only such a step can have a Call, and it then needs no Sender.
	KnowsStreams bool
	Call         StreamCall

	Deadline int64                // with a Call that has an end, and in a Release: see wire.Write. It is never after that end
	Account  store.Account        // Apply, Transact, Decide: the client whose share of the budget the record uses
	Releases []wire.StreamRelease // Release

	Attempt Attempt  // all but Decide and Finish; Apply has only its Time, and only as a command with an ID
	Waits   bool     // Lock: wait for a locked key instead of returning StatusBusy. Commit: wait briefly
	Senior  bool     // Lock, with Waits: go ahead of other commands
	At      hlc.Time // Settle, Resolve: the commit timestamp; zero if the attempt aborted
	Here    bool     // unused, but part of the encoding

	// Proposal is set in a Decide, where the verdict Undecided requests a fence that aborts its attempt. In a Commit, it
	// has only the locked Keys in ascending order, with their Outcome and Large.
	Proposal Decision
	Applied  causal.Vector // Commit: writes that the shard of the locked keys has
}

// Flags that are added to the kind in the encoding of a Step.
const (
	hasSender    = 0x80 // its Sender follows
	knowsStreams = 0x40 // its Call follows
	hasDeadline  = 0x20 // its Deadline, Call.End and Account follow
)

// Encode returns the value of the OpStep.
func (s *Step) Encode() []byte {
	buf := append(make([]byte, 0, 96+len(s.Change.Key)+len(s.Change.Value)), byte(s.Kind))
	if s.Sender.Credential != 0 {
		buf[0] |= hasSender
		buf = appendSender(buf, &s.Sender)
	}
	if s.KnowsStreams {
		buf[0] |= knowsStreams
		buf = codec.AppendUint(buf, s.Call.Number)
		if s.Call.Exists() {
			buf = append(buf, s.Call.Stream[:]...)
		}
	}
	if s.Deadline != 0 || s.Account != 0 {
		buf[0] |= hasDeadline
		buf = codec.AppendUint(buf, uint64(s.Deadline))
		buf = codec.AppendUint(buf, uint64(s.Call.End))
		buf = codec.AppendUint(buf, uint64(s.Account))
	}
	switch s.Kind {
	case Apply:
		buf = appendFingerprint(append(wire.AppendChangeOfKey(buf, &s.Change), s.ID[:]...), s.Print, s.Digest, s.Brief)
		if s.Digest != (Digest{}) {
			buf = append(buf, s.OldID[:]...)
		}
		if s.Attempt.Time != 0 {
			buf = codec.AppendUint(buf, uint64(s.Attempt.Time))
		}
	case Prepare:
		buf = codec.AppendBool(appendAttempt(wire.AppendChangeOfKey(buf, &s.Change), &s.Attempt), s.Waits)
	case Decide:
		buf = AppendDecision(buf, &s.Proposal)
		if s.Call.Exists() {
			buf = append(buf, s.ID[:]...)
		}
	case Settle:
		buf = codec.AppendBool(codec.AppendUint(appendAttempt(buf, &s.Attempt), uint64(s.At)), s.Here)
	case Finish:
	case Transact, Lock, Commit:
		buf = codec.AppendUint(codec.AppendUint(appendAttempt(buf, &s.Attempt), s.patience()), uint64(len(s.Changes)))
		for i := range s.Changes {
			buf = wire.AppendChangeOfKey(buf, &s.Changes[i])
		}
		buf = appendFingerprint(append(buf, s.ID[:]...), s.Print, s.Digest, s.Brief)
		if s.Kind == Commit {
			buf = codec.AppendStrings(codec.AppendBool(codec.AppendBytes(buf, s.Proposal.Outcome), s.Proposal.Large), s.Proposal.Keys)
			buf = causal.AppendVector(buf, s.Applied)
		}
	case Resolve:
		buf = codec.AppendStrings(codec.AppendUint(appendAttempt(buf, &s.Attempt), uint64(s.At)), s.Keys)
	case Read:
		buf = codec.AppendStrings(appendQuery(buf, &s.Query), s.Keys)
	case Release:
		buf = wire.AppendReleases(buf, s.Releases)
	}
	return buf
}

// ReadStep decodes the output of Encode; the values alias data. The error is codec.ErrMalformed.
func ReadStep(data []byte) (*Step, error) {
	r := codec.NewReader(data)
	first := r.Byte()
	s := &Step{Kind: Kind(first &^ (hasSender | knowsStreams | hasDeadline)), KnowsStreams: first&knowsStreams != 0}
	if first&hasSender != 0 {
		s.Sender = readSender(&r)
	}
	if s.KnowsStreams {
		s.Call.Number = r.Uint()
		if s.Call.Exists() {
			copy(s.Call.Stream[:], r.Raw(len(s.Call.Stream)))
		}
	}
	if first&hasDeadline != 0 {
		s.readDeadlineAndAccount(&r)
	}
	switch s.Kind {
	case Apply:
		s.Change = wire.ReadChangeOfKey(&r)
		copy(s.ID[:], r.Raw(len(s.ID)))
		s.Print, s.Digest, s.Brief = readFingerprint(&r)
		if s.Digest != (Digest{}) {
			copy(s.OldID[:], r.Raw(len(s.OldID)))
		}
		if r.Remaining() > 0 {
			s.Attempt.Time = hlc.Time(r.Uint())
			if s.Attempt.Time == 0 {
				r.Fail()
			}
		}
	case Prepare:
		s.Change = wire.ReadChangeOfKey(&r)
		s.Attempt = readAttempt(&r)
		s.Waits = r.Bool()
	case Decide:
		s.Proposal = readDecision(&r)
		if s.Call.Exists() {
			copy(s.ID[:], r.Raw(len(s.ID)))
		}
	case Settle:
		s.Attempt = readAttempt(&r)
		s.At = hlc.Time(r.Uint())
		s.Here = r.Bool()
	case Finish:
	case Transact, Lock, Commit:
		s.Attempt = readAttempt(&r)
		patience := r.UintMax(2)
		s.Waits = patience > 0
		s.Senior = patience > 1
		s.Changes = make([]wire.Change, r.UintMax(wire.MaxChanges))
		for i := range s.Changes {
			s.Changes[i] = wire.ReadChangeOfKey(&r)
		}
		copy(s.ID[:], r.Raw(len(s.ID)))
		s.Print, s.Digest, s.Brief = readFingerprint(&r)
		if len(s.Changes) == 0 || store.SystemKeyKind(s.Attempt.Decision) != store.KindDecision {
			r.Fail()
		}
		if s.Kind == Commit {
			s.Proposal.Outcome = r.Bytes()
			s.Proposal.Large = r.Bool()
			s.Proposal.Keys = readKeys(&r)
			s.Applied = causal.ReadVector(&r, nil)
		}
	case Resolve:
		s.Attempt = readAttempt(&r)
		s.At = hlc.Time(r.Uint())
		s.Keys = readKeys(&r)
	case Read:
		s.Query = readQuery(&r)
		s.Keys = r.Strings()
	case Release:
		s.Releases = wire.ReadReleases(&r)
	default:
		r.Fail()
	}
	return s, r.Close()
}

func (s *Step) readDeadlineAndAccount(r *codec.Reader) {
	s.Deadline = int64(r.UintMax(wire.MaxDeadline))
	s.Call.End = int64(r.UintMax(wire.MaxDeadline))
	s.Account = store.Account(r.UintMax(math.MaxUint32))
	if s.Deadline == 0 && s.Account == 0 {
		r.Fail()
	}
}

// patience returns the encoding of Waits and Senior.
func (s *Step) patience() uint64 {
	switch {
	case !s.Waits:
		return 0
	case !s.Senior:
		return 1
	}
	return 2
}
