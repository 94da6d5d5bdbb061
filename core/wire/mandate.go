package wire

import (
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/hlc"
	"github.com/sequitur-kv/sequitur/core/mandate"
)

// Mandate asks an owner to let the sender decide on conditional writes, or answers that.
type Mandate struct {
	Owners uint64         // who they are, as a hash: others have nothing to say
	Round  uint64         // of the question; the answer repeats it
	Ballot mandate.Ballot // that is asked for; in an answer the one that the sender votes for
	Until  hlc.Time       // up to which the holder may date what it decides
	Answer bool
	Before hlc.Time        // in an answer: after which it must date that
	Have   causal.Coverage // in an answer: what the sender holds durably
}

func (*Mandate) kind() kind { return kindMandate }

func (b *Mandate) append(buf []byte) []byte {
	buf = codec.AppendFixed64(buf, b.Owners)
	buf = codec.AppendUint(buf, b.Round)
	buf = AppendBallot(buf, b.Ballot)
	buf = codec.AppendUint(buf, uint64(b.Until))
	buf = codec.AppendBool(buf, b.Answer)
	buf = codec.AppendUint(buf, uint64(b.Before))
	return causal.AppendCoverage(buf, b.Have)
}

func (b *Mandate) read(r *codec.Reader) {
	b.Owners, b.Round = r.Fixed64(), r.Uint()
	b.Ballot, b.Until = ReadBallot(r), hlc.Time(r.Uint())
	b.Answer, b.Before = r.Bool(), hlc.Time(r.Uint())
	b.Have = causal.ReadCoverage(r)
}

// AppendBallot appends the encoding of a ballot.
func AppendBallot(buf []byte, b mandate.Ballot) []byte {
	return codec.AppendUint(codec.AppendUint(buf, uint64(b.Time)), uint64(b.Replica))
}

// ReadBallot reads what AppendBallot wrote.
func ReadBallot(r *codec.Reader) mandate.Ballot {
	return mandate.Ballot{Time: hlc.Time(r.Uint()), Replica: causal.ReplicaID(r.UintMax(1<<32 - 1))}
}
