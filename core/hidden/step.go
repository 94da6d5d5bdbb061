package hidden

import (
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// Kind is what a step does. The zero value is invalid.
type Kind uint8

// The kinds of steps. The first two are answered with a wire.Outcome of one effect.
const (
	Apply   Kind = iota + 1 // makes the Change of a key
	Prepare                 // makes an intent of it
	Decide                  // on the key of a decision: makes the Proposal the decision, unless one stands. It is answered with that
	Settle                  // on a key with an intent: writes the key if the attempt has committed, and deletes the intent
	Finish                  // on the key of a commit whose intents are gone: lets it expire
)

// Step is what a node asks of an owner on behalf of a wire.Write. It is the value of an OpStep.
type Step struct {
	Kind   Kind
	Change wire.Change // Apply, Prepare

	ID    ID     // Apply
	Print uint32 // Apply

	Attempt Attempt  // Prepare, Settle
	Waits   bool     // Prepare: for a key that is locked. Else the answer is StatusBusy
	At      hlc.Time // Settle: the time of the commit; zero: the attempt has ended without one
	Here    bool     // Settle: a reader waits at this owner, so the step does not go on to the leaseholder

	Proposal Decision // Decide. Undecided asks for a fence behind its attempt
}

// Encode makes the value of the OpStep.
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

// ReadStep reads what Encode wrote; the values alias data. The error is codec.ErrMalformed.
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
