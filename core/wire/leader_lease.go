package wire

import (
	"github.com/sequitur-kv/sequitur/core/causal"
	"github.com/sequitur-kv/sequitur/core/codec"
	"github.com/sequitur-kv/sequitur/core/hlc"
)

// LeaderLease is a request to an owner for the leader lease, which is the right to decide conditional writes, or the
// reply to such a request. Only releases before 0.5.0 send it.
type LeaderLease struct {
	Owners uint64          // hash of the set of owners; only they may vote
	Round  uint64          // chosen by the requester and echoed in the reply
	Ballot Ballot          // the requested ballot; in a reply, the one that the sender voted for
	Until  hlc.Time        // the latest timestamp that the holder may use
	Answer bool            // the message is a reply
	Before hlc.Time        // reply only: the holder must use later timestamps
	Have   causal.Coverage // reply only: the sender's durable applied vector
}

// Ballot identifies a leader lease by the time of its first request and by its holder.
type Ballot struct {
	Time    hlc.Time
	Replica causal.ReplicaID
}

func (*LeaderLease) kind() kind { return kindLeaderLease }

func (b *LeaderLease) append(buf []byte) []byte {
	buf = codec.AppendFixed64(buf, b.Owners)
	buf = codec.AppendUint(buf, b.Round)
	buf = appendBallot(buf, b.Ballot)
	buf = codec.AppendUint(buf, uint64(b.Until))
	buf = codec.AppendBool(buf, b.Answer)
	buf = codec.AppendUint(buf, uint64(b.Before))
	return causal.AppendCoverage(buf, b.Have)
}

func (b *LeaderLease) read(r *codec.Reader) {
	b.Owners, b.Round = r.Fixed64(), r.Uint()
	b.Ballot, b.Until = readBallot(r), hlc.Time(r.Uint())
	b.Answer, b.Before = r.Bool(), hlc.Time(r.Uint())
	b.Have = causal.ReadCoverage(r)
}

func appendBallot(buf []byte, b Ballot) []byte {
	return codec.AppendUint(codec.AppendUint(buf, uint64(b.Time)), uint64(b.Replica))
}

func readBallot(r *codec.Reader) Ballot {
	return Ballot{Time: hlc.Time(r.Uint()), Replica: causal.ReplicaID(r.UintMax(1<<32 - 1))}
}
