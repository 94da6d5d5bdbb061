package hidden

import (
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/hlc"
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
)

// Step is a request to an owner that executes one phase of a wire.Write. It is the value of an OpStep.
type Step struct {
	Kind   Kind
	Change wire.Change // Apply, Prepare

	ID    ID     // Apply
	Print uint32 // Apply

	Attempt Attempt  // Prepare, Settle
	Waits   bool     // Prepare: wait for a locked key instead of returning StatusBusy
	At      hlc.Time // Settle: the commit timestamp; zero if the attempt aborted
	Here    bool     // Settle: a reader is waiting at this owner, so do not forward to the leaseholder

	Proposal Decision // Decide. The verdict Undecided requests a fence that aborts its attempt
}

// Encode returns the value of the OpStep.
func (s *Step) Encode() []byte {
	buf := append(make([]byte, 0, 64+len(s.Change.Key)+len(s.Change.Value)), byte(s.Kind))
	switch s.Kind {
	case Apply:
		buf = codec.AppendUint(append(wire.AppendChangeOfKey(buf, &s.Change), s.ID[:]...), uint64(s.Print))
	case Prepare:
		buf = codec.AppendBool(appendAttempt(wire.AppendChangeOfKey(buf, &s.Change), &s.Attempt), s.Waits)
	case Decide:
		buf = AppendDecision(buf, &s.Proposal)
	case Settle:
		buf = codec.AppendBool(codec.AppendUint(appendAttempt(buf, &s.Attempt), uint64(s.At)), s.Here)
	case Finish:
	}
	return buf
}

// ReadStep decodes the output of Encode; the values alias data. The error is codec.ErrMalformed.
func ReadStep(data []byte) (*Step, error) {
	r := codec.NewReader(data)
	s := &Step{Kind: Kind(r.Byte())}
	switch s.Kind {
	case Apply:
		s.Change = wire.ReadChangeOfKey(&r)
		copy(s.ID[:], r.Raw(len(s.ID)))
		s.Print = uint32(r.Uint())
	case Prepare:
		s.Change, s.Attempt, s.Waits = wire.ReadChangeOfKey(&r), readAttempt(&r), r.Bool()
	case Decide:
		s.Proposal = readDecision(&r)
	case Settle:
		s.Attempt, s.At, s.Here = readAttempt(&r), hlc.Time(r.Uint()), r.Bool()
	case Finish:
	default:
		r.Fail()
	}
	return s, r.Close()
}
