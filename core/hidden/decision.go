package hidden

import (
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/shard"
	"github.com/sequitur-kv/sequitur/core/store"
	"github.com/sequitur-kv/sequitur/core/wire"
)

// Verdict is how a write of several keys has ended.
type Verdict uint8

// The verdicts.
const (
	Undecided Verdict = iota
	Committed
	Failed // a change could not be made. Only a write with an id has this on record
)

// Decision is the one place that says whether a write of several keys takes place. The first verdict stands.
type Decision struct {
	Final   bool     // a quorum has it, or its arbiter has made it. Otherwise another leaseholder may yet decide otherwise
	Fence   hlc.Time // no attempt up to this time commits
	Verdict Verdict

	Attempt Attempt // that has got the verdict. Without one, only its arbiter says anything
	Print   uint32
	Outcome []byte // a wire.Outcome
	Large   bool   // that lacks the value which a failed change has met

	// Of a commit.
	Context causal.Context // all intents, what the write follows, and the commit itself. Its time is that of the write
	Keys    []string       // that have intents
}

// DecisionKey is the hidden key of a decision. It lies in the slot of the first key of the write.
func DecisionKey(first string, id ID) string {
	return shard.Hide(shard.SlotOf(first), append([]byte{store.KindDecision}, id[:]...))
}

// Commits tells whether the decision is that an attempt takes place.
func (d *Decision) Commits(a *Attempt) bool {
	return d.Verdict == Committed && d.Attempt.Nonce == a.Nonce
}

// Settles tells whether nothing is left to decide on a proposal.
func (d *Decision) Settles(proposal *Decision) bool {
	return d.Verdict != Undecided || proposal.Verdict != Failed && proposal.Attempt.Time <= d.Fence
}

// AppendDecision appends the encoding of d.
func AppendDecision(buf []byte, d *Decision) []byte {
	buf = append(codec.AppendUint(codec.AppendBool(buf, d.Final), uint64(d.Fence)), byte(d.Verdict))
	buf = codec.AppendUint(appendAttempt(buf, &d.Attempt), uint64(d.Print))
	buf = causal.AppendContext(codec.AppendBool(codec.AppendBytes(buf, d.Outcome), d.Large), d.Context)
	buf = codec.AppendUint(buf, uint64(len(d.Keys)))
	for _, key := range d.Keys {
		buf = codec.AppendString(buf, key)
	}
	return buf
}

// DecisionOf reads what AppendDecision wrote; Outcome aliases it. Nothing reads as the zero value.
func DecisionOf(value []byte) Decision {
	r := codec.NewReader(value)
	return readDecision(&r)
}

func readDecision(r *codec.Reader) Decision {
	d := Decision{Final: r.Bool(), Fence: hlc.Time(r.Uint()), Verdict: Verdict(r.UintMax(uint64(Failed))), Attempt: readAttempt(r)}
	d.Print, d.Outcome, d.Large, d.Context = uint32(r.Uint()), r.Bytes(), r.Bool(), causal.ReadContext(r, nil)
	for n := r.UintMax(wire.MaxChanges); n > 0; n-- {
		d.Keys = append(d.Keys, r.String())
	}
	return d
}
